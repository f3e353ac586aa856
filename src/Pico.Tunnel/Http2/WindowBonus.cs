using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Http2;

/// <summary>
/// Decides how much all calls of an HTTP/2 connection may receive beyond their own windows, so that a distant response needs no round trips to get going.
/// SETTINGS grant this bonus, and can take it back from idle calls, which WINDOW_UPDATE cannot. It has no clock and no lock.
/// </summary>
internal static class WindowBonus
{
    /// <summary>While the budget has bytes to spare.</summary>
    public const int Large = 1024 * 1024;

    /// <summary>Otherwise, unless the budget is nearly used up. With a call's own window, it makes HTTP/2's default.</summary>
    public const int Small = 48 * 1024;

    /// <summary>The next smaller bonus.</summary>
    public static int Below(int bonus) => bonus == Large ? Small : 0;

    /// <summary>True if <paramref name="budget"/> can give <paramref name="bytes"/> more for that <paramref name="bonus"/>.</summary>
    public static bool Fits(int bonus, long bytes, ReceiveBudget budget) => bonus switch
    {
        Large => bytes <= budget.Spare && budget.Pool is not { IsShort: true },
        Small => bytes <= budget.Free / 2,
        _ => true,
    };

    /// <summary>The bonus that a connection keeps at a poll. An idle one gives way long before others lack windows.</summary>
    /// <param name="bonus">What it has.</param>
    /// <param name="wasUsed">True if a call has begun or got credit since the last poll.</param>
    /// <param name="budget">Its tunnel's budget. The pool that all tunnels share counts too.</param>
    public static int KeptOf(int bonus, bool wasUsed, ReceiveBudget budget)
    {
        if (budget.Pool is { } pool)
            bonus = KeptOf(bonus, wasUsed, pool);
        if (budget.IsShort)
            return wasUsed ? Math.Min(bonus, Small) : 0;
        var isWanted = budget.Held > budget.Free / 8;
        return isWanted && !wasUsed ? Math.Min(bonus, Small) : bonus;
    }
}
