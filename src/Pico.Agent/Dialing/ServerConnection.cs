using Pico.Tunnel.NetworkPaths;

namespace Pico.Agent.Dialing;

/// <summary>A connection to a server, before the upgrade.</summary>
/// <param name="Stream">Its bytes, above TLS.</param>
/// <param name="Remote">The remote address, for logs.</param>
/// <param name="Line">Its socket.</param>
internal readonly record struct ServerConnection(Stream Stream, string Remote, INetworkPath Line)
{
    /// <summary>When the certificate that the far end has shown is valid; null without TLS.</summary>
    public CertificateValidity? Certificate { get; init; }
}
