namespace Pico.Tunnel.Resuming;

/// <summary>
/// The memory that the tunnels of a process may keep for a resume. A tunnel may hold as much as is still free, so at most half.
/// The last quarter goes in shares of 1 MiB only, so that a few peers that acknowledge slowly leave the others enough for a usual line.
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

    /// <summary>The bytes that tunnels hold.</summary>
    public long Held => Volatile.Read(ref _held);

    /// <summary>The whole budget.</summary>
    internal long Total => total;

    /// <summary>Called when a tunnel holds more, with that tunnel's lock held. Sessions use what is left, and have to make room.</summary>
    internal Action? Grown { get; set; }

    /// <summary>What one tunnel may hold at this moment.</summary>
    internal long Share
    {
        get
        {
            var free = total - Held;
            return Math.Clamp(Math.Max(free - (total / 4), Math.Min(free, UsualShare)), LeastShare, GreatestShare);
        }
    }

    /// <summary>A tunnel holds <paramref name="bytes"/> more, or fewer if that is negative.</summary>
    internal void Add(int bytes)
    {
        Interlocked.Add(ref _held, bytes);
        if (bytes > 0)
            Grown?.Invoke();
    }
}
