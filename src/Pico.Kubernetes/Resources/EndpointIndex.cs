using Pico.Core.Endpoints;

namespace Pico.Kubernetes.Resources;

/// <summary>
/// Who claims which endpoint ID. The resource that has named the ID for longest wins (<see cref="PicoEndpoint.ClaimedSince"/>). Ties go by creation,
/// namespace and name, so that every observer names the same one. A remote endpoint comes before all others, and
/// only remote endpoints claim an ID that a customer's record or a workload cluster's item holds. Below these, the <see cref="IdRegistry"/> keeps
/// an ID for the namespaces that have registered it: other namespaces' resources claim nothing. From any thread.
/// </summary>
/// <param name="home">The release's own namespace. A remote endpoint elsewhere claims nothing.</param>
internal sealed class EndpointIndex(string home = "")
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, List<PicoEndpoint>> _claims = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _held = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _ofClusters = new(StringComparer.OrdinalIgnoreCase);
    private volatile IdRegistry? _record;

    /// <summary>The last version of the record; null if none has been seen.</summary>
    public IdRegistry? Record => _record;

    /// <summary>The only namespace in which remote endpoints count.</summary>
    public string Home => home;

    /// <summary>Notes that a resource changed.</summary>
    public void Note(PicoEndpoint? before, PicoEndpoint? after)
    {
        lock (_lock)
        {
            if (before?.Spec.EndpointId is { } old && _claims.TryGetValue(old, out var claims))
            {
                claims.RemoveAll(c => c.Key == before.Key);
                if (claims.Count == 0)
                    _claims.Remove(old);
            }

            if (after?.Spec.EndpointId is { } id && (!after.IsRemote || after.Key.Namespace == home))
            {
                if (!_claims.TryGetValue(id, out var others))
                    _claims[id] = others = [];
                others.Add(after);
            }
        }
    }

    /// <summary>Notes that a record of <see cref="Home"/> changed. Gives the IDs that it has taken or given up.</summary>
    public IReadOnlyList<string> NoteHolds(PicoCustomer? before, PicoCustomer? after) => Replace(_held, before?.HeldIds ?? [], after?.HeldIds ?? []);

    /// <summary>The same for a PicoWorkloadCluster of <see cref="Home"/>.</summary>
    public IReadOnlyList<string> NoteItems(PicoWorkloadCluster? before, PicoWorkloadCluster? after) =>
        Replace(_ofClusters, before?.EndpointIds ?? [], after?.EndpointIds ?? []);

    /// <summary>Notes a new version of the record. Gives the IDs that it may have given to others. One call at a time.</summary>
    public IReadOnlyList<string> NoteRecord(IdRegistry record)
    {
        var former = _record;
        _record = record = record.After(former);
        return [.. record.Differences(former)];
    }

    /// <summary>The namespaces that the record gives the ID to. Null if it has no entry, or if a customer, an item or a remote endpoint has the ID.</summary>
    public IReadOnlyList<string>? NamespacesOf(ReadOnlySpan<char> endpointId)
    {
        if (_record?.Find(endpointId) is not { } entry)
            return null;
        lock (_lock)
        {
            var isRemote = _claims.GetValueOrDefault(entry.Id)?.Exists(c => c is { IsRemote: true, Metadata.DeletionTimestamp: null }) == true;
            return isRemote || IsHeld(entry.Id) ? null : entry.Namespaces;
        }
    }

    /// <summary>True if the record keeps the ID from <paramref name="namespace"/>.</summary>
    public bool Excludes(string endpointId, string @namespace) => NamespacesOf(endpointId)?.Contains(@namespace) == false;

    /// <summary>
    /// True if the record keeps its ID from <paramref name="endpoint"/>. The controller leaves agents alone until the servers have refused them, because
    /// the controller's copy of the record can be stale. The servers do not read that part of the status.
    /// </summary>
    public bool Excludes(PicoEndpoint endpoint) => !endpoint.IsServing && Excludes(endpoint.Spec.EndpointId!, endpoint.Key.Namespace);

    /// <summary>True if a customer's record or a workload cluster's item holds the ID.</summary>
    public bool IsHeld(string endpointId)
    {
        lock (_lock)
            return _held.Contains(endpointId) || _ofClusters.Contains(endpointId);
    }

    /// <summary>True if a customer's record holds the ID.</summary>
    public bool IsHeldByCustomer(string endpointId)
    {
        lock (_lock)
            return _held.Contains(endpointId);
    }

    /// <summary>The name of the PicoWorkloadCluster whose item has the ID; null if there is none.</summary>
    public string? ClusterOf(string endpointId)
    {
        lock (_lock)
            return _ofClusters.TryGetValue(endpointId, out var id) ? id[..id.LastIndexOf('-')] : null;
    }

    /// <summary>All resources that name the ID, whether they get it or not.</summary>
    public IReadOnlyList<ObjectKey> Claimants(string endpointId)
    {
        lock (_lock)
            return [.. (_claims.GetValueOrDefault(endpointId) ?? []).Select(c => c.Key)];
    }

    /// <summary>The other resources that claim the same ID as <paramref name="endpoint"/>.</summary>
    public IReadOnlyList<ObjectKey> Rivals(PicoEndpoint? endpoint) =>
        endpoint?.Spec.EndpointId is { } id ? [.. Claimants(id).Where(k => k != endpoint.Key)] : [];

    /// <summary>True if resources of several namespaces name the ID.</summary>
    public bool IsContested(string endpointId) => Claimants(endpointId).DistinctBy(static key => key.Namespace).Skip(1).Any();

    /// <summary>The IDs that resources of several namespaces name.</summary>
    public IReadOnlyList<string> FindContested()
    {
        lock (_lock)
            return [.. _claims.Where(claims => claims.Value.Count > 1 && IsContested(claims.Key)).Select(static claims => claims.Key)];
    }

    /// <summary>The resource that has the ID; null if nobody claims it. A remote one keeps its ID while it is invalid.</summary>
    public PicoEndpoint? Owner(string endpointId)
    {
        lock (_lock)
        {
            return ClaimsOf(endpointId) is { } claims
                ? claims.Where(c => c.IsRemote && IsValidClaim(c)).MinBy(Age, ByAge)
                    ?? claims.Where(c => c is { IsRemote: true, Metadata.DeletionTimestamp: null } || IsValidClaim(c)).MinBy(Age, ByAge)
                : null;
        }
    }

    /// <summary>
    /// The policy that servers enforce for the ID. Agents keep serving briefly after their resource becomes invalid or starts being deleted, so its
    /// <c>access</c> still counts. An invalid resource then denies all clients. This does not apply if another namespace owns the ID.
    /// </summary>
    public EndpointPolicy Policy(string endpointId)
    {
        var owner = Owner(endpointId);
        PicoEndpoint? oldest;
        lock (_lock)
        {
            oldest = ClaimsOf(endpointId)?
                .Where(c => IsValidClaim(c) || (c.Spec.Setting("access") is not null && (owner is null || owner.Key.Namespace == c.Key.Namespace)))
                .MinBy(Age, ByAge);
        }

        if (oldest is null || (owner is { IsRemote: true } && !oldest.IsRemote))
            return EndpointPolicy.None;
        // The rule of one that is being deleted is not that of its successor, and agents of both may be there.
        var isInDoubt = PicoEndpointRules.Problems(oldest.Spec).Count > 0 || (oldest.Metadata.DeletionTimestamp is not null && owner is not null);
        return isInDoubt
            ? new() { Access = AccessRule.Nobody, HasClients = oldest.Spec.HasClients || owner is { Spec.HasClients: true } }
            : PicoEndpointPolicy.ForServers(oldest);
    }

    /// <summary>The record to write into the resource's status; null if none is due. Writing it does not change the order of the claims.</summary>
    /// <param name="endpoint">The resource.</param>
    /// <param name="now">The API server's time. A time ahead of that would let a resource that is created later rank first.</param>
    public ClaimRecord? NextRecord(PicoEndpoint endpoint, DateTimeOffset now)
    {
        if (endpoint.Spec.EndpointId is not { } id || endpoint.Status?.Claim?.EndpointId == id)
            return null;
        if (endpoint.ClaimedSince is { } created)
            return new(id, created);

        List<PicoEndpoint> rivals;
        lock (_lock)
            rivals = _claims.GetValueOrDefault(id)?.FindAll(c => c.Key != endpoint.Key) ?? [];
        // Resources that changed to this ID while no controller ran get their records one by one, in the order that the servers already use.
        if (rivals.Exists(r => r is { ClaimedSince: null, Metadata.DeletionTimestamp: null } && ByAge.Compare(Age(r), Age(endpoint)) < 0))
            return null;
        var thisSecond = DateTime.UnixEpoch.AddSeconds(now.ToUnixTimeSeconds());
        return new(id, rivals.Select(r => r.ClaimedSince?.AddSeconds(1) ?? thisSecond).Append(thisSecond).Max());
    }

    private string[] Replace(HashSet<string> holds, IReadOnlyList<string> former, IReadOnlyList<string> present)
    {
        lock (_lock)
        {
            holds.ExceptWith(former);
            holds.UnionWith(present);
        }

        return [.. former.Except(present), .. present.Except(former)];
    }

    private List<PicoEndpoint>? ClaimsOf(string endpointId)
    {
        if (_claims.GetValueOrDefault(endpointId) is not { } claims)
            return null;
        if (IsHeld(endpointId))
            return claims.FindAll(c => c.IsRemote);
        return claims.Exists(Excludes) ? claims.FindAll(c => !Excludes(c)) : claims;
    }

    private static Comparer<Rank> ByAge { get; } = Comparer<Rank>.Create(
        (a, b) => a.IsRemote != b.IsRemote ? b.IsRemote.CompareTo(a.IsRemote)
            : a.Since != b.Since ? a.Since.CompareTo(b.Since)
            : a.Created != b.Created ? a.Created.CompareTo(b.Created)
            : string.CompareOrdinal(a.Namespace, b.Namespace) is not 0 and var order ? order
            : string.CompareOrdinal(a.Name, b.Name));

    private static Rank Age(PicoEndpoint endpoint) => new(
        endpoint.IsRemote, endpoint.ClaimedSince ?? DateTime.MaxValue, endpoint.Metadata.CreationTimestamp ?? DateTime.MaxValue,
        endpoint.Key.Namespace, endpoint.Key.Name);

    // What is not valid claims nothing; what is being deleted does no more.
    private static bool IsValidClaim(PicoEndpoint endpoint) =>
        endpoint.Metadata.DeletionTimestamp is null && PicoEndpointRules.Problems(endpoint.Spec).Count == 0;

    private readonly record struct Rank(bool IsRemote, DateTime Since, DateTime Created, string Namespace, string Name);
}
