namespace Pico.Server.Upstreams.Access;

/// <summary>One endpoint's access conditions and watched streams, kept while it has any stream. <see cref="OpenStreams"/> locks it for changes.</summary>
internal sealed class WatchedEndpoint(string id)
{
    private volatile StreamTerms? _terms;

    /// <summary>The endpoint, in lower case.</summary>
    public string Id => id;

    /// <summary>Held for <see cref="Watches"/> and <see cref="IsDropped"/>, and while <see cref="Terms"/> are made. No other lock is taken under it.</summary>
    public Lock Lock { get; } = new();

    public HashSet<StreamWatch> Watches { get; } = [];

    /// <summary>True once the last watch has left. A later watch joins a new instance.</summary>
    public bool IsDropped { get; set; }

    /// <summary>True if relayed streams led to agents with different <c>access</c> at the last recheck. Guarded by <see cref="Lock"/>.</summary>
    public bool AwaitsAgreement { get; set; }

    /// <summary>The cached access conditions for the endpoint's open streams. They are loaded when the first watch joins.</summary>
    public StreamTerms Terms
    {
        get => _terms!;
        set => _terms = value;
    }

    /// <summary>The conditions for clients when the first watch joined, or the record last changed. Guarded by <see cref="Lock"/>.</summary>
    public ClientTerms? ForClients { get; set; }

    /// <summary>Sets <see cref="AwaitsAgreement"/>.</summary>
    public void CompareAgents()
    {
        lock (Lock)
        {
            var agents = Watches.Where(static watch => watch.RelayedFor is not null).Select(static watch => watch.Upstream).OfType<LocalUpstream>();
            AwaitsAgreement = agents.DistinctBy(static agent => agent.AgentAccess).Skip(1).Any();
        }
    }

    /// <summary>The watches at this moment.</summary>
    public StreamWatch[] Snapshot()
    {
        lock (Lock)
            return [.. Watches];
    }
}
