using System.Collections.Concurrent;
using Pico.Model;
using Pico.Server.Limits.Sites;

namespace Pico.Server.Upstreams.Restarts;

/// <summary>When the entries of a <see cref="RecentMap{T}"/> may be dropped before it is full.</summary>
/// <param name="Time">The clock.</param>
/// <param name="After">How long each entry stays at least.</param>
/// <param name="IsNeeded">True for a key that stays longer. It runs under the map's lock, so it must take no lock itself.</param>
internal sealed record MapExpiry(TimeProvider Time, TimeSpan After, Func<string, bool>? IsNeeded = null);

/// <summary>The last <paramref name="capacity"/> values that were set, by case-insensitive key. Thread-safe; readers take no lock.</summary>
/// <remarks>An <paramref name="expiry"/> only saves memory. Expired entries are dropped as new ones come, so a reader can still find one.</remarks>
/// <typeparam name="T">The values.</typeparam>
internal sealed class RecentMap<T>(int capacity, MapExpiry? expiry = null)
    where T : class
{
    private readonly ConcurrentDictionary<string, LinkedListNode<(string Key, T Value, long SetAt)>> _entries = new(StringComparer.OrdinalIgnoreCase);
    private readonly LinkedList<(string Key, T Value, long SetAt)> _order = []; // the oldest first; under _writing
    private readonly Lock _writing = new();
    private readonly Queue<LinkedListNode<(string Key, T Value, long SetAt)>> _victims = []; // under _writing
    private int _setsSinceSweep; // under _writing

    /// <summary>Called under the map's lock when a full map has chosen its next entries to drop, with the site that has most.</summary>
    public Action<SiteId>? OnOverflow { get; init; }

    /// <summary>Gives a key's site, without a lock. If set, a full map drops the oldest entry of the site that has most.</summary>
    public Func<string, SiteId>? SiteOf { get; init; }

    /// <summary>The values, in no order.</summary>
    public IEnumerable<T> Values => _entries.Select(static entry => entry.Value.Value.Value);

    /// <summary>The value of <paramref name="key"/>; null if there is none. Allocates nothing.</summary>
    public T? Find(ReadOnlySpan<char> key) => _entries.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(key, out var node) ? node.Value.Value : null;

    /// <summary>Sets a value, and drops the oldest if there are too many.</summary>
    public void Set(string key, T value)
    {
        lock (_writing)
        {
            if (_entries.TryGetValue(key, out var former))
                _order.Remove(former);
            _entries[key] = _order.AddLast((key, value, expiry?.Time.GetTimestamp() ?? 0));
            // Sweeps are spaced so that, on average, a call examines at most eight entries.
            if (expiry is not null && ++_setsSinceSweep > _order.Count / 8)
                Sweep(expiry);
            if (_order.Count > capacity)
                Remove(SiteOf is null ? _order.First!.Value.Key : TakeVictim(SiteOf));
        }
    }

    /// <summary>Removes the value of <paramref name="key"/>, if there is one.</summary>
    public void Remove(string key)
    {
        lock (_writing)
        {
            if (_entries.TryRemove(key, out var node))
                _order.Remove(node);
        }
    }

    // Victims are chosen for many calls at once, so that a call costs twenty look-ups on average.
    private string TakeVictim(Func<string, SiteId> siteOf)
    {
        while (_victims.TryDequeue(out var chosen))
        {
            if (chosen.List is not null)
                return chosen.Value.Key;
        }

        var keys = SiteRule.InEvictionOrder(_order.Select(static entry => entry.Key), siteOf, static _ => 1);
        foreach (var key in keys.Take(1 + (capacity / 20)))
            _victims.Enqueue(_entries[key]);
        var first = _victims.Dequeue().Value.Key;
        OnOverflow?.Invoke(siteOf(first));
        return first;
    }

    private void Sweep(MapExpiry rule)
    {
        _setsSinceSweep = 0;
        if (_order.Count < SiteRule.ReserveFrom(capacity))
            _victims.Clear(); // another site may be the largest when the map is full again
        var node = _order.First;
        while (node is not null && rule.Time.GetElapsedTime(node.Value.SetAt) >= rule.After)
        {
            var key = node.Value.Key;
            node = node.Next;
            if (rule.IsNeeded?.Invoke(key) != true)
                Remove(key);
        }
    }
}
