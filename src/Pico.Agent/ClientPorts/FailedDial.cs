using Pico.Agent.Dialing;
using Pico.Agent.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.ClientPorts;

/// <summary>A dial of <see cref="ForwardTunnel"/> that has failed.</summary>
/// <param name="Failure">Why it has failed.</param>
/// <param name="Credential">The credential that was presented; null if none could be read.</param>
/// <param name="Count">How many dials have failed in a row.</param>
/// <param name="Pause">Completes when the next dial is due.</param>
internal sealed record FailedDial(Exception Failure, Credential? Credential, int Count, Task Pause)
{
    /// <summary>True if a server has refused the credential, even if the refusal is not yet considered final.</summary>
    public bool IsRefusal => Failure is TunnelException { IsRejection: true } || Failure.InnerException is TunnelException { IsRejection: true };

    /// <summary>
    /// True if the failure may be transient, as when servers drain or are briefly gone in a rolling update. A refused token or certificate is permanent.
    /// </summary>
    public bool MayPass =>
        Failure is TunnelException { Error: TunnelError.TransportLost or TunnelError.Draining or TunnelError.HandshakeTimeout }
        && Failure.InnerException is not TlsException { Fault: not (TlsFault.Handshake or TlsFault.Rejected) };
}
