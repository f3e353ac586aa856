using System.Collections.Concurrent;
using Pico.Model;

namespace Pico.Server.Upstreams.Restarts;

/// <summary>
/// Tracks endpoints without an agent, while a record or port expects them, or for a day after they lost their last agent. They take no traffic.
/// Thread-safe; readers take no lock.
/// </summary>
internal sealed class OfflineEndpoints(RouteTable routes, TimeProvider time)
{
    /// <summary>How many endpoints are remembered after losing their last agent, if no record or port names them.</summary>
    public const int Capacity = 10_000;

    /// <summary>How long an endpoint is remembered after losing its last agent, if no record or port names it.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromDays(1);

    /// <summary>An endpoint lost within this time after its record or port was removed was retired on purpose, so it is not listed as offline.</summary>
    private static readonly TimeSpan Retirement = TimeSpan.FromMinutes(1);

    /// <summary>How long a starting node may take to read its records and ports. A later record is a new one, and starts without an outage.</summary>
    private static readonly TimeSpan RecordsDelay = TimeSpan.FromMinutes(1);

    // An expected endpoint keeps its entry while it is served. Readers check the route table, so the order of route events does not matter.
    private readonly ConcurrentDictionary<string, OfflineEndpoint> _expected = new(StringComparer.OrdinalIgnoreCase);
    private readonly RecentMap<OfflineEndpoint> _lost = new(Capacity, new(time, Memory))
    {
        SiteOf = routes.SiteOf,
        OnOverflow = site => routes.RaiseOverflowed("offline endpoints", site),
    };

    private readonly RecentMap<OfflineEndpoint> _retired = new(Capacity, new(time, 5 * Retirement));
    private readonly RecentMap<Reported> _expectedElsewhere = new(Capacity); // not listed until expected here too
    private readonly Lock _writing = new();

    /// <summary>The endpoints that are currently offline, in no order.</summary>
    public IEnumerable<OfflineEndpoint> All =>
        _expected.Select(static entry => entry.Value).Concat(_lost.Values.Where(IsRemembered)).Where(entry => !routes.TryGet(entry.Id, out _));

    /// <summary>Finds an offline endpoint by its ID, ignoring case; null if it is served or unknown. Allocates nothing.</summary>
    public OfflineEndpoint? Find(ReadOnlySpan<char> endpointId)
    {
        if (routes.TryGet(endpointId, out _))
            return null;
        if (_expected.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(endpointId, out var expected))
            return expected;
        return _lost.Find(endpointId) is { } lost && IsRemembered(lost) ? lost : null;
    }

    /// <summary>True if losing the endpoint should be reported. False if only <c>pico check</c> served it, and no record or port names it.</summary>
    public bool IsMissed(EndpointUpstreams endpoint) => !endpoint.IsOfCheck || _expected.ContainsKey(endpoint.EndpointId);

    /// <summary>An endpoint has lost its last upstream.</summary>
    public void RecordLost(EndpointUpstreams endpoint)
    {
        // A node that starts just after a record's deletion has never expected the endpoint, but can still hear of its route.
        var isDeleted = endpoint.IsOfCustomer && !_expected.ContainsKey(endpoint.EndpointId);
        if (IsMissed(endpoint) && !isDeleted)
            Record(new OfflineEndpoint(endpoint.EndpointId, time.GetUtcNow(), ProtocolNames.Of(endpoint.Protocol), endpoint));
    }

    /// <summary>Records another node's report that an endpoint lost its agents, unless the endpoint is served or its loss is already known here.</summary>
    public void Adopt(Outage outage)
    {
        lock (_writing)
        {
            if (routes.TryGet(outage.Id, out _) || Find(outage.Id) is { WasServed: true })
                return;
            var lost = new OfflineEndpoint(outage.Id, outage.Since, outage.Protocol);
            // If only the other node expects it, that node has yet to read a deletion, or this one has yet to read the record or port.
            if (outage.IsExpected && !_expected.ContainsKey(outage.Id))
                _expectedElsewhere.Set(outage.Id, new(lost, Until: time.GetUtcNow() + RecordsDelay));
            else
                Record(lost);
        }
    }

    /// <summary>Forgets the loss of an endpoint that is served again, unless only <c>pico check</c> serves it.</summary>
    public void RecordFound(EndpointUpstreams endpoint)
    {
        lock (_writing)
        {
            if (!endpoint.IsOfCheck && routes.TryGet(endpoint.EndpointId, out _))
                _lost.Remove(endpoint.EndpointId);
        }
    }

    /// <summary>Forgets that the endpoint, whose ID is in lower case, has had an agent. It stays listed if a record or port names it.</summary>
    public void ForgetLoss(string endpointId)
    {
        lock (_writing)
        {
            _lost.Remove(endpointId);
            _expectedElsewhere.Remove(endpointId);
            if (_expected.ContainsKey(endpointId))
                _expected[endpointId] = new OfflineEndpoint(endpointId, time.GetUtcNow());
        }
    }

    /// <summary>Forgets the loss of an endpoint that was removed on purpose, unless a record or port names it.</summary>
    public void Retire(string endpointId)
    {
        lock (_writing)
            _lost.Remove(endpointId);
    }

    /// <summary>Replaces the endpoints that records and ports expect, whose IDs are in lower case. One that is no longer expected is forgotten.</summary>
    public void Expect(ICollection<string> endpointIds)
    {
        var now = time.GetUtcNow();
        lock (_writing)
        {
            foreach (var (id, _) in _expected)
            {
                if (!endpointIds.Contains(id) && _expected.TryRemove(id, out _) && !IsLostToPods(id))
                    _retired.Set(id, new OfflineEndpoint(id, now));
            }

            foreach (var id in endpointIds.Where(id => !_expected.ContainsKey(id)))
            {
                var reported = _expectedElsewhere.Find(id) is { } report && now < report.Until ? report.Lost : null;
                var entry = _lost.Find(id) ?? reported ?? new OfflineEndpoint(id, now);
                _lost.Remove(id);
                _expectedElsewhere.Remove(id);
                _expected[id] = entry;
            }
        }
    }

    private void Record(OfflineEndpoint lost)
    {
        lock (_writing)
        {
            var isRetired = _retired.Find(lost.Id) is { } retired && lost.Since - retired.Since < Retirement;
            if (_expected.ContainsKey(lost.Id))
                _expected[lost.Id] = lost;
            else if (!isRetired)
                _lost.Set(lost.Id, lost);
        }
    }

    // A customer's entry is expected until the server has read a claim that outranks it. That retires nobody's endpoint.
    private bool IsLostToPods(string endpointId) => routes.Catalog.Find(endpointId) is { IsReserved: false, AgentsEntry: not null };

    private bool IsRemembered(OfflineEndpoint lost) => time.GetUtcNow() - lost.Since < Memory;

    private sealed record Reported(OfflineEndpoint Lost, DateTimeOffset Until);
}
