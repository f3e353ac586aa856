namespace Pico.Server.Limits.Memory;

/// <summary>How far a client may fill the memory.</summary>
internal enum MemoryPriority
{
    /// <summary>A new connection, also one inside a tunnel. It leaves the last tenth.</summary>
    NewClient,

    /// <summary>The work of a connection that is open already.</summary>
    OpenConnection,
}

/// <summary>
/// The one counter of the floors that a server has given away. It has no clock and no lock. Any thread.
/// <code>
///   | new clients | a tenth for open connections | room for returning agents | agents |
/// </code>
/// Pools of idle streams use what clients leave of the first two parts, and give way to them.
/// </summary>
/// <param name="plan">How the memory is divided.</param>
internal sealed class MemoryLedger(MemoryPlan plan)
{
    private readonly long _floors = plan.Floors;
    private long _clients;
    private long _agents;
    private long _uploads; // the cost of HTTP/2 uploads beyond their own part
    private long _unread;
    private long _pools;
    private long _keptForAgents = plan.Floors / 32; // what agents had and were promised when clients last had room

    /// <summary>How the memory is divided.</summary>
    public MemoryPlan Plan => plan;

    /// <summary>The floors of clients' connections and streams, and the HTTP/2 uploads that exceed their own part.</summary>
    public long HeldByClients => Volatile.Read(ref _clients) + Volatile.Read(ref _uploads);

    /// <summary>The floors of agents' connections.</summary>
    public long HeldByAgents => Volatile.Read(ref _agents);

    /// <summary>The bytes that unread HTTP/2 uploads hold.</summary>
    public long HeldByUploads => Volatile.Read(ref _unread);

    /// <summary>The floors of the places in pools of idle streams.</summary>
    public long HeldByPools => Volatile.Read(ref _pools);

    /// <summary>What pools may still take, up to a quarter of all floors. Negative while they have to give way.</summary>
    public long RoomForPools => Math.Min(_floors / 4, Math.Max(0, LimitOf(MemoryPriority.OpenConnection) - HeldByClients)) - HeldByPools;

    /// <summary>The bytes of the heap that unread HTTP/2 uploads can take: their own part, and what no stream was promised.</summary>
    public long RoomForUploads => plan.Uploads + plan.HeapOf(Math.Max(0, LimitOf(MemoryPriority.OpenConnection) - Volatile.Read(ref _clients)));

    /// <summary>Agents want room for half as many again, which arrive when one of three servers fails.</summary>
    private long WantedForAgents => HeldByAgents + Math.Max(_floors / 32, HeldByAgents / 2);

    /// <summary>What clients may hold.</summary>
    public long LimitOf(MemoryPriority priority)
    {
        var wanted = WantedForAgents;
        if (priority == MemoryPriority.NewClient)
            return (_floors - wanted) / 10 * 9;
        // Agents that return to a full server use the room that was kept for them. Further room would come out of the last tenth.
        return _floors - Math.Clamp(Volatile.Read(ref _keptForAgents), Math.Min(HeldByAgents, wanted), wanted);
    }

    /// <summary>True if a client could take <paramref name="floor"/> now.</summary>
    public bool HasRoom(Floor floor, MemoryPriority priority) => HeldByClients + plan.CostOf(floor) <= LimitOf(priority);

    /// <summary>Gives a client its <paramref name="floor"/>, if that fits. The caller releases the <paramref name="charge"/>.</summary>
    public bool TryTake(Floor floor, MemoryPriority priority, out MemoryCharge charge)
    {
        var cost = plan.CostOf(floor);
        var fits = Interlocked.Add(ref _clients, cost) + Volatile.Read(ref _uploads) <= LimitOf(priority);
        charge = new(this, cost);
        if (!fits)
            charge.Release();
        else if (priority == MemoryPriority.NewClient)
            KeepRoomForAgents();
        return fits;
    }

    /// <summary>Gives an agent's connection its floor, if that fits. A success is paired with <see cref="ReleaseAgent"/>.</summary>
    public bool TryTakeAgent()
    {
        var fits = Interlocked.Add(ref _agents, plan.CostOf(Floor.Agent)) + Volatile.Read(ref _clients) <= _floors;
        if (!fits)
            ReleaseAgent();
        else if (HeldByClients <= LimitOf(MemoryPriority.NewClient))
            KeepRoomForAgents();
        return fits;
    }

    /// <summary>An agent's connection has ended.</summary>
    public void ReleaseAgent() => Interlocked.Add(ref _agents, -plan.CostOf(Floor.Agent));

    /// <summary>Gives pools <paramref name="cost"/> more if that fits, or takes a negative one back. One thread at a time.</summary>
    public bool TryChangePools(long cost)
    {
        if (cost > 0 && cost > RoomForPools)
            return false;
        Interlocked.Add(ref _pools, cost);
        return true;
    }

    /// <summary>Records how many <paramref name="bytes"/> all unread HTTP/2 uploads hold now.</summary>
    public void RecordUploads(long bytes)
    {
        Volatile.Write(ref _unread, bytes);
        Volatile.Write(ref _uploads, plan.CostOf(new(Math.Max(0, bytes - plan.Uploads), 0)));
    }

    /// <summary>Only for <see cref="MemoryCharge"/>.</summary>
    internal void Return(long cost) => Interlocked.Add(ref _clients, -cost);

    private void KeepRoomForAgents() => Volatile.Write(ref _keptForAgents, WantedForAgents);
}
