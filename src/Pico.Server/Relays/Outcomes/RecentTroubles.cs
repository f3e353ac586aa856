using Pico.Model;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Relays.Outcomes;

/// <summary>Recent TCP problems of one kind, for the status. An entry expires unless it recurs within <see cref="TcpWarnings.Memory"/>. Thread-safe.</summary>
/// <param name="time">The clock.</param>
internal sealed class RecentTroubles(TimeProvider time)
{
    /// <summary>The maximum number of entries. The least recently updated is evicted first.</summary>
    public const int Capacity = 1000;

    private readonly RecentMap<Entry> _entries = new(Capacity);
    private readonly Lock _adding = new();

    /// <summary>The unexpired entries, in no order.</summary>
    public IEnumerable<TcpTrouble> All => _entries.Values.Where(IsRecent).Select(static entry => entry.Trouble);

    /// <summary>Counts <paramref name="count"/> connections. The other parameters are those of <see cref="TcpTrouble"/>.</summary>
    public void Add(string endpointId, string cause, string client, int count)
    {
        var (key, now) = (KeyOf(endpointId, cause, client), time.GetUtcNow());
        lock (_adding)
        {
            var before = _entries.Find(key) is { } known && IsRecent(known) ? known.Trouble : new TcpTrouble(endpointId, cause, client, Count: 0, now);
            _entries.Set(key, new Entry(before with { Count = before.Count + count }, now));
        }
    }

    /// <summary>Removes the troubles of these endpoints.</summary>
    public void Forget(IReadOnlySet<string> endpointIds)
    {
        foreach (var trouble in All.Where(trouble => endpointIds.Contains(trouble.EndpointId)))
            _entries.Remove(KeyOf(trouble.EndpointId, trouble.Cause, trouble.Client));
    }

    private static string KeyOf(string endpointId, string cause, string client) => $"{endpointId} {cause} {client}";

    private bool IsRecent(Entry entry) => time.GetUtcNow() - entry.LastAt < TcpWarnings.Memory;

    private sealed record Entry(TcpTrouble Trouble, DateTimeOffset LastAt);
}
