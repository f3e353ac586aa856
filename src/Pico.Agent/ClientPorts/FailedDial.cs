using Pico.Agent.Dialing;
using Pico.Agent.Net;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.ClientPorts;

/// <summary>A dial of <see cref="ForwardTunnel"/> that has failed.</summary>
/// <param name="Failure">Why it has failed.</param>
/// <param name="Credential">What it has shown; null if there was none to read.</param>
/// <param name="Count">How many dials have failed in a row.</param>
/// <param name="Pause">Completes when the next one is due.</param>
internal sealed record FailedDial(Exception Failure, Credential? Credential, int Count, Task Pause)
{
    /// <summary>True if a server has refused the credential, whether or not that is believed yet.</summary>
    public bool IsRefusal => Failure is TunnelException { IsRejection: true } || Failure.InnerException is TunnelException { IsRejection: true };

    /// <summary>In a roll, a Service leads to servers that drain or are gone for a moment. A refused token or certificate stays refused.</summary>
    public bool MayPass =>
        Failure is TunnelException { Error: TunnelError.TransportLost or TunnelError.Draining or TunnelError.HandshakeTimeout }
        && Failure.InnerException is not TlsException { Fault: not TlsFault.Handshake };
}
