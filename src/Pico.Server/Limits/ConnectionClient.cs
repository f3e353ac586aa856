using System.Net;
using Pico.Server.Node;

namespace Pico.Server.Limits;

/// <summary>A connection feature that identifies the client for limits: the peer or, behind a trusted proxy, each request's forwarded address.</summary>
/// <param name="Load">The peer's load, rented for as long as the connection lasts; null if the peer is not limited.</param>
/// <param name="Proxies">The trusted proxies, if the peer is one of them; else null.</param>
internal sealed record ConnectionClient(KeyedLoad? Load, TrustedNetworks? Proxies)
{
    /// <summary>The peer's address, for the log; null if the peer is not limited.</summary>
    public IPAddress? Address { get; init; }
}
