using System.Net;

namespace Pico.Server.Proxy.Connections;

/// <summary>The address of an in-memory listener that connections are handed over to (<see cref="HandoverListener"/>).</summary>
internal sealed class HandoverEndPoint(string name) : EndPoint
{
    /// <summary>For HTTP/2.</summary>
    public static HandoverEndPoint Http2 { get; } = new("in-memory-http2");

    /// <summary>For the ports that lead to one endpoint.</summary>
    public static HandoverEndPoint Ports { get; } = new("in-memory-ports");

    /// <summary>For the connections that lead through the client proxy or <c>forward</c> to an HTTP endpoint.</summary>
    public static HandoverEndPoint ClientProxy { get; } = new("in-memory-door");

    /// <inheritdoc/>
    public override string ToString() => name;
}
