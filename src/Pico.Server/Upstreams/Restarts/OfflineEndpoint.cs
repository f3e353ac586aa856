namespace Pico.Server.Upstreams.Restarts;

/// <summary>An endpoint without an agent.</summary>
/// <param name="id">Its ID, in lower case.</param>
/// <param name="since">When it lost its last agent, or else when it was first expected.</param>
/// <param name="protocol">Its last agent's protocol; null if no agent was seen.</param>
/// <param name="former">Its state at this node while it had agents, if any.</param>
internal sealed class OfflineEndpoint(string id, DateTimeOffset since, string? protocol = null, EndpointUpstreams? former = null)
{
    private EndpointTraffic? _traffic;

    /// <summary>Its ID, in lower case.</summary>
    public string Id => id;

    /// <summary>When the endpoint lost its last agent, or else when it was first expected.</summary>
    public DateTimeOffset Since => since;

    /// <summary>The last agent's protocol; null if no agent was seen.</summary>
    public string? Protocol => protocol;

    /// <summary>False if a record or port expects the endpoint, but no agent was seen.</summary>
    public bool WasServed => protocol is not null;

    /// <summary>Counts the endpoint's refused requests, together with those that waited for a restart.</summary>
    public EndpointTraffic Traffic => former?.Traffic ?? LazyInitializer.EnsureInitialized(ref _traffic, static () => new EndpointTraffic());

    /// <summary>Reads <c>Traffic</c> without creating it; null until there was a client.</summary>
    public EndpointTraffic? KnownTraffic => former?.KnownTraffic ?? Volatile.Read(ref _traffic);
}
