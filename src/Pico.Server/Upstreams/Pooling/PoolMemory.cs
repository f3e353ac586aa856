using Pico.Server.Limits.Memory;

namespace Pico.Server.Upstreams.Pooling;

/// <summary>
/// Charges the pools of idle streams to the memory that clients leave free, and empties them when clients need it. Any thread.
/// A pool pays for its capacity, so a request that takes a stream and returns it costs nothing here.
/// </summary>
/// <param name="ledger">Knows what clients leave.</param>
internal sealed class PoolMemory(MemoryLedger ledger)
{
    private readonly Lock _lock = new(); // taken with a pool's lock held
    private readonly Dictionary<IdleStreams, long> _pools = []; // under _lock: what each holds

    /// <summary>Lets <paramref name="pool"/> keep up to <paramref name="capacity"/> streams. False if that does not fit. Shrinking always succeeds.</summary>
    public bool TryResize(IdleStreams pool, int capacity)
    {
        // A relayed stream keeps its reservation at the other server, which cannot tell that it is idle. Servers have equal limits, so this one pays for that.
        var cost = capacity * ledger.Plan.CostOf(pool.IsRelayed ? Reservation.RelayedStream : Reservation.IdleStream);
        lock (_lock)
        {
            var growth = cost - _pools.GetValueOrDefault(pool);
            // Relayed pools cost much, and must not keep local ones from growing.
            var isForLocalPools = growth > 0 && ledger.RoomForPools - growth < ledger.Plan.Reservations / 16;
            if ((pool.IsRelayed && isForLocalPools) || !ledger.TryChangePools(growth))
                return false;
            if (capacity == 0)
                _pools.Remove(pool);
            else
                _pools[pool] = cost;
            return true;
        }
    }

    /// <summary>Empties pools until they fit beside the clients. Call it after a client has taken its reservation.</summary>
    public void GiveWay()
    {
        if (ledger.RoomForPools >= 0)
            return;
        IdleStreams[] pools;
        lock (_lock)
            pools = [.. _pools.Keys];
        // The margin spares the next clients this work.
        var margin = ledger.Plan.Reservations / 64;
        for (var next = 0; next < pools.Length && ledger.RoomForPools < margin; next++)
            pools[next].Clear();
    }
}
