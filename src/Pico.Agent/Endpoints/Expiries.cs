namespace Pico.Agent.Endpoints;

/// <summary>
/// Decides when the open streams of endpoints end. One caller at a time.
/// <list type="bullet">
/// <item>At once: when <see cref="EndpointSpec.Until"/> comes, or a proxy leaves. When its list loses a destination, the streams to that one end.</item>
/// <item>After the grace period: when another endpoint leaves, or changes its address. If it returns meanwhile, its streams stay.</item>
/// </list>
/// The time goes by the ID, so a changed one also holds for streams that are open. An endpoint that has left keeps its last time.
/// </summary>
internal sealed class Expiries(TimeProvider time)
{
    private ILookup<string, Lease> _byId = Array.Empty<Lease>().ToLookup(lease => lease.Id);

    /// <summary>The earliest <c>until</c> that is still to come; null if none is.</summary>
    public DateTimeOffset? NextUntil { get; private set; }

    /// <summary>The timestamp at which the endpoint left whose grace period ends first; null if none is in its grace period.</summary>
    public long? FirstLeftAt { get; private set; }

    private IEnumerable<Lease> Leases => _byId.SelectMany(leases => leases);

    /// <summary>Takes <paramref name="specs"/> for the old ones, and ends the streams that may not go on.</summary>
    public void Update(IReadOnlyList<EndpointSpec> specs, TimeSpan gracePeriod)
    {
        var (now, timestamp) = (time.GetUtcNow(), time.GetTimestamp());
        var current = specs.ToDictionary(spec => spec.Id, StringComparer.Ordinal);
        var kept = new List<Lease>();
        foreach (var lease in Leases)
        {
            var spec = current.GetValueOrDefault(lease.Id);
            var isServed = spec is not null && lease.IsFor(spec);
            lease.Until = spec is null ? lease.Until : spec.Until;
            lease.LeftAt = isServed ? null : lease.LeftAt ?? timestamp;
            var isGraceOver = lease.LeftAt is { } leftAt && (lease.Allow is not null || time.GetElapsedTime(leftAt, timestamp) >= gracePeriod);
            if (lease.Until <= now || isGraceOver)
                lease.End();
            else
                kept.Add(isServed ? FollowList(lease, spec!) : lease);
        }

        var served = kept.Where(lease => lease.LeftAt is null).Select(lease => lease.Id).ToHashSet(StringComparer.Ordinal);
        kept.AddRange(specs.Where(spec => !served.Contains(spec.Id) && (spec.Until is null || spec.Until > now)).Select(spec => new Lease(spec)));
        _byId = kept.ToLookup(lease => lease.Id, StringComparer.Ordinal);
        NextUntil = kept.Select(lease => lease.Until).Min();
        FirstLeftAt = kept.Select(lease => lease.LeftAt).Min();
    }

    /// <summary>The lease for new streams of an endpoint; null if its time has come.</summary>
    public Lease? LeaseOf(string id) => _byId[id].FirstOrDefault(lease => lease.LeftAt is null);

    private static Lease FollowList(Lease lease, EndpointSpec spec)
    {
        if (lease.Allow?.IsNarrowedBy(spec.Allow) != true)
        {
            lease.Allow = spec.Allow;
            return lease;
        }

        var successor = new Lease(spec);
        lease.End(successor);
        return successor;
    }
}
