using Pico.Server.Limits.Idle;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Limits.Memory;

/// <summary>
/// Lends clients' receive buffers their growth. Short requests leave half of the room, since a pool of idle connections keeps what they have borrowed.
/// A long transfer may use all of it, and idle connections give way to it. Any thread.
/// </summary>
internal sealed class ReceiveBufferPool(MemoryLedger ledger, IdleConnections idle) : IReceiveBufferPool
{
    private readonly Lock _lock = new();

    /// <inheritdoc/>
    public int Borrow(int bytes, BufferNeed need)
    {
        if (need == BufferNeed.Transfer)
            MakeRoom(2L * bytes);
        lock (_lock)
        {
            var forRequests = ledger.RoomForBuffers - ledger.HeldByBuffers;
            var room = need switch
            {
                BufferNeed.Transfer => ledger.RoomForBuffers,
                BufferNeed.Request => forRequests,
                _ => Math.Min(forRequests, ledger.Plan.ReceiveBuffers - ledger.HeldByBuffers), // it takes no reservations
            };
            // Each step leaves as much as it takes, so that one transfer cannot shut out the next.
            var lent = (int)Math.Clamp(room / 2, 0, bytes);
            ledger.RecordBuffers(lent);
            return lent;
        }
    }

    /// <inheritdoc/>
    public void Release(int bytes) => ledger.RecordBuffers(-bytes);

    private void MakeRoom(long wanted)
    {
        // One step must not close all idle connections. Buffers get only half of the reservations that become free.
        var reachable = Math.Min(wanted, ledger.RoomForBuffersWithoutIdle / 2);
        if (reachable > 0)
            idle.CloseWhile(() => ledger.RoomForBuffers + (ledger.HeldByClosing / 2) < reachable, most: 2 * (reachable - ledger.RoomForBuffers));
    }
}
