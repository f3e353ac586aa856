using Pico.Model;
using Pico.Server.Upstreams.Restarts;

namespace Pico.Server.Relays.Outcomes;

/// <summary>
/// The clients that have asked for endpoints that do not exist, for <see cref="TcpWarnings.Memory"/> after each one's last try.
/// A client has one entry, so its made-up IDs take no memory and hide no other client. Any thread.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class UnknownEndpointClients(TimeProvider time)
{
    /// <summary>How many clients are kept. The least recently seen is evicted first.</summary>
    public const int Capacity = 100;

    private readonly RecentMap<Entry> _entries = new(Capacity);
    private readonly Lock _adding = new();

    /// <summary>The refusals of each client, in no order.</summary>
    public IEnumerable<UnknownEndpointRefusals> All => _entries.Values.Where(IsRecent).Select(static entry => entry.Refusals);

    /// <summary>Counts one refused connection.</summary>
    public void Add(string client, string endpointId)
    {
        var now = time.GetUtcNow();
        var refusal = new UnknownEndpointRefusals(client, [new(endpointId, Count: 1)], Count: 1, now);
        lock (_adding)
            _entries.Set(client, new Entry(_entries.Find(client) is { } known && IsRecent(known) ? refusal.With(known.Refusals) : refusal, now));
    }

    private bool IsRecent(Entry entry) => time.GetUtcNow() - entry.LastAt < TcpWarnings.Memory;

    private sealed record Entry(UnknownEndpointRefusals Refusals, DateTimeOffset LastAt);
}
