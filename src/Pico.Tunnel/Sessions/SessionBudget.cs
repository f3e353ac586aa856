using System.Runtime.InteropServices;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Resuming;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// Shares a <see cref="ReplayBudget"/> among the logs of sessions, and chooses those to drop. It has no timer and no I/O. Any thread.
/// <code>
///   1 a log may grow to half of what its endpoint's other logs leave    so transfers that move come to share the budget evenly
///   2 and to three quarters of what it could get at all                 so some is always left, for tunnels and other endpoints too
///   3 in forward, one endpoint can get five eighths of the budget       so beside a customer who is away, a log has over half of its usual size
///   4 and seven eighths of what the other endpoints leave               so several customers who are away stop nobody either
///   5 stalled logs that hold over seven eighths of the budget go        but only for a transfer that waits, and the largest first
///   6 so do those that leave their endpoint next to nothing
/// </code>
/// An agent leaves a sixteenth to its tunnels in any case, since nothing is dropped for their other streams.
/// </summary>
/// <param name="budget">What the logs of sessions and tunnels may hold together.</param>
/// <param name="time">The clock.</param>
internal sealed class SessionBudget(ReplayBudget budget, TimeProvider time)
{
    /// <summary>The endpoint of all sessions of an agent, which has one customer.</summary>
    public const string AnyEndpoint = "";

    /// <summary>A larger log grows by whole medium blocks. Else each acknowledgement would make room for a smaller piece than the last.</summary>
    private const int SmallLog = 128 * 1024;

    private static readonly TimeSpan SearchInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>After a pause of the path or of a process, all readers seem stalled. Those that are not have acknowledged by then.</summary>
    private static readonly TimeSpan FirstSearchAfter = TimeSpan.FromSeconds(1);

    /// <summary>A transfer that moves is acknowledged more often, and then waits again.</summary>
    private static readonly TimeSpan LongestGap = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new(); // a session takes it with its own lock held, and never the reverse
    private readonly Dictionary<string, long> _byEndpoint = []; // only those that hold something
    private long? _waitedAt;
    private long _searchAt;

    /// <summary>The clock.</summary>
    public TimeProvider Time => time;

    private long EndpointLimit => budget.Total / 8 * 5;

    private long Crowded => budget.Total / 8 * 7;

    private long EndpointCrowded => EndpointLimit / 32 * 31;

    /// <summary>Gives a log up to <paramref name="wanted"/> more bytes of the budget.</summary>
    /// <param name="endpoint">The endpoint of its session.</param>
    /// <param name="held">What it holds now.</param>
    /// <param name="wanted">What it needs for its next write.</param>
    /// <param name="earned">What it gets even beyond its share, if that much is free.</param>
    public int Take(string endpoint, int held, int wanted, int earned)
    {
        lock (_lock)
        {
            var ofEndpoint = _byEndpoint.GetValueOrDefault(endpoint);
            var leftByOthers = budget.Total - (budget.HeldBySessions - ofEndpoint);
            var most = endpoint == AnyEndpoint ? budget.Total / 16 * 15 : Math.Min(EndpointLimit, leftByOthers / 8 * 7); // 3, 4
            var free = Math.Min(budget.Free, most - ofEndpoint);
            var share = Math.Min((budget.Total - ofEndpoint + held) / 2, (free + held) / 4 * 3); // 1, 2
            var allowed = Math.Max(share - held, Math.Min(earned, free));
            var unit = (held < SmallLog ? BlockPool.Small : BlockPool.Medium).MaxBufferSize;
            var taken = allowed >= wanted ? wanted : (int)Math.Max(allowed - (allowed % unit), 0);
            Count(endpoint, taken);
            return taken;
        }
    }

    /// <summary>A log of <paramref name="endpoint"/> holds <paramref name="bytes"/> fewer.</summary>
    public void Return(string endpoint, int bytes)
    {
        if (bytes == 0)
            return;
        lock (_lock)
            Count(endpoint, -bytes);
    }

    /// <summary>A transfer of <paramref name="endpoint"/> waits. True if <see cref="ChooseDropped"/> is worth its cost now.</summary>
    public bool TryBeginSearch(string endpoint)
    {
        lock (_lock)
        {
            if (budget.HeldBySessions <= Crowded && (endpoint == AnyEndpoint || _byEndpoint.GetValueOrDefault(endpoint) <= EndpointCrowded))
                return false;
            var now = time.GetTimestamp();
            if (_waitedAt is not { } last || time.GetElapsedTime(last, now) > LongestGap)
                _searchAt = now + time.TicksOf(FirstSearchAfter);
            _waitedAt = now;
            if (now < _searchAt)
                return false;
            _searchAt = now + time.TicksOf(SearchInterval);
            return true;
        }
    }

    /// <summary>The senders whose logs are to be dropped now (5, 6).</summary>
    /// <param name="senders">All that share this budget.</param>
    public List<SessionSender> ChooseDropped(IReadOnlyCollection<SessionSender> senders)
    {
        var stalled = senders.Where(static sender => sender.IsStalled).ToList();
        var waiting = senders.Where(static sender => sender.IsHeldBack).Select(static sender => sender.Endpoint).ToHashSet();
        List<SessionSender> dropped = [];
        foreach (var endpoint in waiting.Where(static endpoint => endpoint != AnyEndpoint))
            Choose(stalled.FindAll(sender => sender.Endpoint == endpoint), EndpointLimit, EndpointCrowded, dropped);
        if (waiting.Count > 0)
            Choose([.. stalled.Except(dropped)], budget.Total, Crowded, dropped);
        return dropped;
    }

    // Down to three quarters, since the agent keeps a transfer's bytes in flight in its tunnel's log too.
    private static void Choose(List<SessionSender> stalled, long limit, long crowded, List<SessionSender> dropped)
    {
        var held = stalled.Sum(static sender => (long)sender.Held);
        if (held <= crowded)
            return;
        var sizes = stalled.ConvertAll(static sender => (Sender: sender, Bytes: sender.DroppableBytes));
        sizes.Sort(static (one, other) => other.Bytes.CompareTo(one.Bytes));
        foreach (var (sender, bytes) in sizes)
        {
            if (bytes == 0 || held <= limit / 4 * 3)
                return;
            if (sender.IsReplaying && held <= crowded)
                continue; // it would lose its protection, and give back little
            dropped.Add(sender);
            held -= bytes;
        }
    }

    private void Count(string endpoint, int bytes)
    {
        budget.AddForSessions(bytes);
        if ((CollectionsMarshal.GetValueRefOrAddDefault(_byEndpoint, endpoint, out _) += bytes) == 0)
            _byEndpoint.Remove(endpoint);
    }
}
