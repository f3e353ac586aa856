namespace Pico.Server.Limits;

/// <summary>How much clients may use of this node. Each is for one node; 0 switches a limit off. More stands in <see cref="LimitDefinitions"/>.</summary>
public sealed class ProxyLimits
{
    /// <summary>
    /// What a connection reads ahead of a service that takes nothing. Kestrel's default is 1 MiB.
    /// A longer request head still passes, because bytes that the parser has examined do not count.
    /// </summary>
    internal const int ReadAhead = 16 * 1024;

    /// <summary><c>proxy.max-connections-per-client</c>.</summary>
    public int ConnectionsPerClient { get; set; } = 10_000;

    /// <summary><c>proxy.max-requests-per-endpoint</c>: so that one endpoint that is flooded or hangs leaves connections and memory to the others.</summary>
    public int RequestsPerEndpoint { get; set; } = 10_000;

    /// <summary><c>proxy.max-requests-per-client</c>. Off by default, since a proxy in front that isn't trusted is one client.</summary>
    public int RequestsPerClient { get; set; }

    /// <summary><c>proxy.max-rate-per-endpoint</c>.</summary>
    public int RatePerEndpoint { get; set; }

    /// <summary><c>proxy.max-rate-per-client</c>.</summary>
    public int RatePerClient { get; set; }

    /// <summary><c>proxy.max-request-body-size</c>, in bytes. Over HTTP/1.1 to an HTTP/2 service the framing of chunks counts too.</summary>
    public long RequestBodySize { get; set; }
}
