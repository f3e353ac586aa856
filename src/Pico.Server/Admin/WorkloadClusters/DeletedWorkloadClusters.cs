using Pico.Model;
using Pico.Model.WorkloadClusters;
using Pico.Server.Admin.Fleet;
using Pico.Server.Auth;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.WorkloadClusters;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Admin.WorkloadClusters;

/// <summary>
/// Takes the endpoints of a deleted PicoWorkloadCluster off the list of offline endpoints, except for IDs that it shared with other clusters.
/// Each server decides by the clusters' rules, because the server that held the tunnels may be gone. Any thread.
/// </summary>
internal sealed class DeletedWorkloadClusters(
    AuthGates gates, RouteTable routes, AgentHistory history, Expectations expectations, FleetChanges changes, TimeProvider time)
{
    /// <summary>How long after a deletion the other servers may take to close the cluster's tunnels.</summary>
    private static readonly TimeSpan TimeToDisconnect = TimeSpan.FromMinutes(1);

    // Kept as long as outages are, so that an ID stays shared when its clusters are deleted one by one.
    private readonly RecentMap<Rules> _deleted = new(WorkloadClusterResource.MaxCount, new(time, OfflineEndpoints.Memory));
    private readonly Lock _lock = new();
    private Dictionary<IssuerOptions, Rules> _resources = []; // under _lock
    private Rules[] _configured = [];
    private DateTimeOffset _lastDeletedAt; // under _lock

    private IWorkloadClusterDirectory Clusters => routes.Catalog.WorkloadClusters;

    /// <summary>Subscribes to events. Call once, before the server starts.</summary>
    public void Listen()
    {
        _configured = [.. gates.Upstream.Issuers.Issuers.Where(static issuer => issuer.IsWorkloadCluster).Select(static issuer => Rules.Of(issuer.Named!))];
        if (!Clusters.IsEnabled)
            return;
        Clusters.Changed += OnClustersChanged;
        routes.Disappeared += OnLost;
        OnClustersChanged();
    }

    /// <summary>Takes over another server's outage, unless it is named after its last agent's <paramref name="cluster"/>, and that is gone.</summary>
    /// <remarks>The other server may not know of the deletion yet.</remarks>
    public void AdoptUnlessRetired(Outage outage, string? cluster)
    {
        if (cluster is null || outage.IsWanted || !IsOfFormerCluster(outage.Id, cluster))
            routes.Offline.Adopt(outage);
        else
            routes.Offline.Retire(outage.Id); // it may have been adopted before the server that knows its cluster answered
    }

    private bool IsOfFormerCluster(string endpointId, string name)
    {
        if (Clusters.AwaitsList || Clusters.Find(name) is not null)
            return false;
        var former = new Rules(name, EndpointPatterns.None);
        OnClustersChanged(); // the event may be pending
        lock (_lock)
            return former.CountNamed(endpointId) > 0 && !IsShared(endpointId, former);
    }

    private void OnClustersChanged()
    {
        lock (_lock)
        {
            var before = _resources;
            _resources = Clusters.Resources.ToDictionary(static issuer => issuer, issuer => before.GetValueOrDefault(issuer) ?? Rules.Of(issuer));
            var names = _resources.Values.Select(static rules => rules.Name).ToHashSet();
            foreach (var name in names)
                _deleted.Remove(name);
            Rules[] gone = [.. before.Values.Where(rules => !names.Contains(rules.Name))];
            if (gone.Length == 0)
                return;

            _lastDeletedAt = time.GetUtcNow();
            foreach (var rules in gone)
                _deleted.Set(rules.Name, rules with { DeletedAt = _lastDeletedAt });
            foreach (var offline in routes.Offline.All)
                RetireIfOwned(offline.Id, gone);
        }

        changes.Raise();
    }

    private void OnLost(EndpointUpstreams endpoint)
    {
        lock (_lock)
        {
            var since = time.GetUtcNow() - TimeToDisconnect;
            if (_lastDeletedAt > since)
                RetireIfOwned(endpoint.EndpointId, _deleted.Values.Where(rules => rules.DeletedAt > since));
        }
    }

    // The caller holds _lock.
    private void RetireIfOwned(string endpointId, IEnumerable<Rules> candidates)
    {
        if (candidates.Where(rules => rules.Endpoints.Permit(endpointId)).MaxBy(rules => rules.CountNamed(endpointId)) is not { } owner)
            return;
        var hadOtherAgent = history.DepartureOfEndpoint(endpointId) is { } departure && departure.Cluster != owner.Name;
        if (!hadOtherAgent && !expectations.IsClaimed(endpointId) && !IsShared(endpointId, owner))
            routes.Offline.Retire(endpointId);
    }

    // The caller holds _lock.
    private bool IsShared(string endpointId, Rules owner) =>
        _resources.Values.Concat(_configured).Concat(_deleted.Values.Where(rules => rules.Name != owner.Name)).Any(other => other.Shares(endpointId, owner));

    /// <summary>What a cluster permits to any of its namespaces.</summary>
    private sealed record Rules(string Name, EndpointPatterns Endpoints)
    {
        public DateTimeOffset? DeletedAt { get; init; }

        public static Rules Of(IssuerOptions issuer)
        {
            string[] ids = [.. issuer.Namespaces.Values.SelectMany(static rule => rule)];
            return new(issuer.Name, EndpointPatterns.TryParse(ids, out var patterns, out _) ? patterns : EndpointPatterns.None);
        }

        /// <summary>How much of the ID is the cluster's name: its length if the ID begins with <c>NAME-</c>, and otherwise 0.</summary>
        public int CountNamed(string endpointId) => endpointId.StartsWith($"{Name}-", StringComparison.Ordinal) ? Name.Length : 0;

        // The rule "edge-*" covers the IDs of a cluster named edge-2 only by accident.
        public bool Shares(string endpointId, Rules owner) =>
            Endpoints.Name(endpointId) || (Endpoints.Permit(endpointId) && CountNamed(endpointId) >= owner.CountNamed(endpointId));
    }
}
