namespace Pico.Tunnel.Resuming;

/// <summary>
/// The memory that the tunnels and sessions of a process may keep for a resume. A tunnel may hold as much as the tunnels leave free, so at most half.
/// The last quarter goes in shares of 1 MiB only, so that a few peers that acknowledge slowly leave the others enough for a usual line.
/// It takes nothing from sessions. Of what is free, it gets as much as a session does (<see cref="Sessions.SessionBudget"/>) for each of its busy streams.
/// Beyond the budget each tunnel may hold 64 KiB and one batch. Any thread.
/// </summary>
/// <param name="total">In bytes.</param>
public sealed class ReplayBudget(long total)
{
    /// <summary>What a tunnel may hold when nothing is free.</summary>
    internal const long LeastShare = 64 * 1024;

    private const long UsualShare = 1024 * 1024; // 50 Mbit/s at 150 ms
    private const long GreatestShare = 32 * 1024 * 1024;

    private long _held;
    private long _heldBySessions;

    /// <summary>The bytes that tunnels hold.</summary>
    public long Held => Volatile.Read(ref _held);

    /// <summary>The bytes that sessions hold.</summary>
    internal long HeldBySessions => Volatile.Read(ref _heldBySessions);

    /// <summary>The whole budget.</summary>
    internal long Total => total;

    /// <summary>The bytes that no log holds.</summary>
    internal long Free => total - Held - HeldBySessions;

    /// <summary>What one tunnel may hold at this moment.</summary>
    /// <param name="waitingStreams">How many streams wait for it. Their sessions would else fill the budget with bytes that it has no room to send.</param>
    internal long ShareOf(int waitingStreams)
    {
        var left = total - Held;
        var amongTunnels = Math.Max(left - (total / 4), Math.Min(left, UsualShare));
        return Math.Clamp(Math.Min(amongTunnels, 3 * Free * Math.Max(waitingStreams, 1)), LeastShare, GreatestShare);
    }

    /// <summary>A tunnel holds <paramref name="bytes"/> more, or fewer if that is negative.</summary>
    internal void Add(int bytes) => Interlocked.Add(ref _held, bytes);

    /// <summary>A session holds <paramref name="bytes"/> more, or fewer if that is negative.</summary>
    internal void AddForSessions(int bytes) => Interlocked.Add(ref _heldBySessions, bytes);
}
