using System.Net;

namespace Pico.Server.Proxy.Connections.ProxyProtocol;

/// <summary>A feature of an admin port's connection that began with a PROXY protocol header. The connection keeps the sender's address.</summary>
/// <param name="Source">The client that the header names.</param>
internal sealed record SkippedProxyHeader(IPAddress Source);
