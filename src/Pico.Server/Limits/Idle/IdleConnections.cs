using Pico.Server.Limits.Memory;

namespace Pico.Server.Limits.Idle;

/// <summary>Closes the keep-alive connections that have been idle longest. Nothing is listed until a resource is short. Any thread.</summary>
/// <param name="ledger">Knows whether memory is short.</param>
/// <param name="list">Gives all clients' connections.</param>
/// <param name="time">The clock.</param>
internal sealed class IdleConnections(MemoryLedger ledger, Func<IEnumerable<KeepAlive>> list, TimeProvider time)
{
    /// <summary>
    /// A request that crosses a close fails, and a client cannot know that it is safe to repeat. So a connection in regular use is never closed:
    /// this covers a pause of a second, and a long round trip.
    /// </summary>
    public static readonly TimeSpan LeastIdleTime = TimeSpan.FromSeconds(2);

    /// <summary>The least pause between two listings, which run on the threads that serve clients.</summary>
    private static readonly TimeSpan ListInterval = TimeSpan.FromMilliseconds(250);

    private readonly Func<bool> _hasSurplus = () => ledger.IdleSurplus > 0;
    private readonly Lock _lock = new(); // guards the next two
    private Queue<(KeepAlive Connection, long IdleSince)> _oldest = [];
    private long? _listedAt;

    /// <summary>Call this when memory worth <paramref name="cost"/> is taken. If idle connections hold too much, about that much closes.</summary>
    public void MakeRoom(long cost)
    {
        if (ledger.HeldByClients > ledger.LastTenth)
            CloseWhile(_hasSurplus, most: cost);
    }

    /// <summary>Closes connections while <paramref name="isShort"/> holds, until they free <paramref name="most"/> bytes.</summary>
    public void CloseWhile(Func<bool> isShort, long most)
    {
        while (most > 0 && isShort() && TryCloseOldest() is { } freed)
            most -= freed;
    }

    /// <summary>Closes one connection, and returns the memory that this will free. Null if none has been idle for long enough.</summary>
    public long? TryCloseOldest()
    {
        while (TakeOldest() is var (connection, idleSince))
        {
            if (connection.TryGiveWay(idleSince) is { } freed)
                return freed;
        }

        return null;
    }

    private (KeepAlive Connection, long IdleSince)? TakeOldest()
    {
        lock (_lock)
        {
            var isDue = _listedAt is not { } last || time.GetElapsedTime(last) >= ListInterval;
            if (_oldest.Count == 0 && isDue)
                List();
            return _oldest.TryDequeue(out var oldest) ? oldest : null;
        }
    }

    private void List()
    {
        var now = time.GetTimestamp();
        _listedAt = now;
        _oldest = new(list()
            .Select(connection => (Connection: connection, IdleSince: connection.IdleSince ?? now))
            .Where(each => time.GetElapsedTime(each.IdleSince, now) >= LeastIdleTime)
            .OrderBy(static each => each.IdleSince));
    }
}
