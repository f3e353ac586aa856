using System.Collections.Concurrent;
using Pico.Model;
using Pico.Server.Limits.Sites;

namespace Pico.Server.Upstreams.Metrics;

/// <summary>
/// The endpoints that have series of their own, up to <paramref name="capacity"/>. When all names are taken, an ID that is gone gives way to
/// a workload cluster's item or a customer's entry. Any thread; finding an endpoint that has a name takes no lock and no memory.
/// </summary>
/// <typeparam name="T">An endpoint's counters.</typeparam>
internal sealed class EndpointNames<T>(int capacity, Func<string, T> create, RouteTable routes, TimeProvider time)
    where T : class
{
    /// <summary>The pause between two searches for IDs that are gone, since each request of a nameless endpoint would otherwise search again.</summary>
    private static readonly TimeSpan SearchPause = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, T> _named = new(StringComparer.Ordinal);
    private readonly Lock _writing = new();
    private readonly Queue<string> _gone = []; // the result of the last search, the longest gone first; under _writing
    private SiteId? _flooding; // a site whose IDs have left so quickly that the awaited ones have most names; under _writing
    private long? _searchedAt; // under _writing
    private volatile int _count; // written under _writing

    /// <summary>True if all names are taken.</summary>
    public bool IsFull => _count >= capacity;

    /// <summary>The endpoints that have a name.</summary>
    public IEnumerable<KeyValuePair<string, T>> All => _named;

    /// <summary>The counters of <paramref name="endpointId"/>, which gets a name if it can; otherwise null.</summary>
    public T? Find(string endpointId)
    {
        if (_named.TryGetValue(endpointId, out var counters))
            return counters;
        if (IsFull && routes.Catalog.Find(endpointId).Entry is null)
            return null;
        lock (_writing)
        {
            if (_named.TryGetValue(endpointId, out counters))
                return counters;
            if (IsFull && !TryMakeRoom(routes.SiteOf(endpointId)))
                return null;
            _count++;
            return _named[endpointId] = create(endpointId);
        }
    }

    /// <summary>Frees the name of <paramref name="endpointId"/>. False if it had none.</summary>
    public bool Remove(string endpointId)
    {
        lock (_writing)
        {
            if (!_named.TryRemove(endpointId, out _))
                return false;
            _count--;
            return true;
        }
    }

    /// <summary>True if clients of an offline endpoint have lately failed. Its counters must not begin again in the middle of that outage.</summary>
    public bool IsStillRequested(string endpointId) =>
        routes.Offline.Find(endpointId)?.KnownTraffic?.Read(time.GetTimestamp(), time.TimestampFrequency) is { FailingFor: not null } figures
        && figures.SinceLastError < EndpointSeries.Memory;

    // This method and those below need the lock.
    private bool TryMakeRoom(SiteId asking)
    {
        if (_searchedAt is not { } searchedAt || time.GetElapsedTime(searchedAt) >= SearchPause)
            Search(asking);
        while (_gone.TryDequeue(out var endpointId))
        {
            if (IsGone(endpointId) && Remove(endpointId))
                return true;
        }

        return false;
    }

    private void Search(SiteId asking)
    {
        _searchedAt = time.GetTimestamp();
        _flooding = _named.Keys.Where(IsAwaited).CountBy(routes.SiteOf)
            .Where(site => SiteRule.Dominates(site.Value, capacity, hasNeighbour: site.Key != asking))
            .Select(static site => site.Key)
            .FirstOrDefault();
        _gone.Clear();
        foreach (var endpointId in _named.Keys.Where(IsGone).OrderBy(id => routes.Offline.Find(id)?.Since))
            _gone.Enqueue(endpointId);
        if (_gone.Count > 0)
            routes.RaiseOverflowed("endpoints in the metrics", _named.Keys.CountBy(routes.SiteOf).MaxBy(static site => site.Value).Key);
    }

    // An endpoint is still routed while its agent may be restarting.
    private bool IsAwaited(string endpointId) => !routes.TryGet(endpointId, out _) && routes.TryRoute(endpointId, out _);

    private bool IsGone(string endpointId)
    {
        if (routes.TryGet(endpointId, out _) || routes.Catalog.Find(endpointId).Entry is not null || IsStillRequested(endpointId))
            return false;
        return !routes.TryRoute(endpointId, out _) || routes.SiteOf(endpointId) == _flooding;
    }
}
