namespace Pico.Agent.Endpoints;

/// <summary>
/// Decides when the open streams of endpoints end. One caller at a time.
/// <list type="bullet">
/// <item>At once, when <see cref="EndpointSpec.Until"/> is reached, a proxy endpoint is removed, or its allow list loses the stream's destination.</item>
/// <item>At once, when its <c>access</c> is <c>nobody</c>. A server learns of that only from a registration, which a draining one no longer gets.</item>
/// <item>After the grace period, when any other endpoint is removed or changes its address. If it returns meanwhile, its streams stay.</item>
/// </list>
/// A changed <c>until</c> also applies to the open streams of that endpoint ID. A removed endpoint keeps its last <c>until</c>.
/// </summary>
internal sealed class Expiries(TimeProvider time)
{
    private ILookup<string, Lease> _byId = Array.Empty<Lease>().ToLookup(lease => lease.Id);

    /// <summary>The earliest <c>until</c> that is still to come; null if none is.</summary>
    public DateTimeOffset? NextUntil { get; private set; }

    /// <summary>The timestamp at which the oldest running grace period began; null if none is running.</summary>
    public long? FirstLeftAt { get; private set; }

    private IEnumerable<Lease> Leases => _byId.SelectMany(leases => leases);

    /// <summary>Replaces the endpoints with <paramref name="specs"/>, and ends the streams that are no longer permitted.</summary>
    /// <remarks>With <paramref name="isSidecar"/>, <c>nobody</c> ends nothing: it may stand for an invalid PicoEndpoint, so the servers decide.</remarks>
    public void Update(IReadOnlyList<EndpointSpec> specs, TimeSpan gracePeriod, bool isSidecar)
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
            var admitsNobody = !isSidecar && spec is { Policy.Access.Networks: [] };
            if (lease.Until <= now || isGraceOver || admitsNobody)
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

    /// <summary>Returns the lease for an endpoint's new streams, or null if the endpoint has expired.</summary>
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
