namespace Pico.Tunnel.Resuming;

/// <summary>
/// The memory for the replay logs of a process's tunnels and sessions. Thread-safe.
/// A tunnel may hold as much as all tunnels together leave unused, so at most half.
/// The last quarter is granted only in shares of 1 MiB, so that a few slowly acknowledging peers cannot starve the others.
/// Tunnels never evict session logs. For each busy stream, a tunnel gets as much free memory as a session does (<see cref="Sessions.SessionBudget"/>).
/// Each tunnel may exceed the budget by 64 KiB and one batch.
/// </summary>
/// <param name="total">In bytes.</param>
public sealed class ReplayBudget(long total)
{
    /// <summary>The bytes that a tunnel's replay log may hold even when the budget is exhausted.</summary>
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

    /// <summary>The bytes that no replay log holds.</summary>
    internal long Free => total - Held - HeldBySessions;

    /// <summary>Returns how many bytes one tunnel's replay log may hold at this moment.</summary>
    /// <param name="waitingStreams">
    /// How many streams wait to send. The share grows with this count, because their sessions would otherwise fill the budget with unsent bytes.
    /// </param>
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
