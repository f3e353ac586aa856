using System.Runtime.InteropServices;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Resuming;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// Divides a <see cref="ReplayBudget"/> among sessions' replay logs, and chooses which logs to drop. It has no timer and no I/O. Thread-safe.
/// <code>
///   1 a log may use 1/2 of the budget not held by its endpoint's other logs     so active transfers converge on equal shares
///   2 a log may use 3/4 of the memory available to it                           so some remains for tunnels and other endpoints
///   3 in forward, an endpoint may use 5/8 of the budget                         so one offline customer leaves other logs over half their usual size
///   4 in forward, an endpoint may use 7/8 of what other endpoints leave         so several offline customers block nobody either
///   5 stalled logs are dropped if together they hold over 7/8 of the budget     largest first, and only while another transfer waits
///   6 stalled logs are also dropped if they nearly fill their endpoint's share
/// </code>
/// An agent reserves 1/16 for its tunnels, because streams that are not sessions never cause a log to be dropped.
/// </summary>
/// <param name="budget">What the logs of sessions and tunnels may hold together.</param>
/// <param name="time">The clock.</param>
internal sealed class SessionBudget(ReplayBudget budget, TimeProvider time)
{
    /// <summary>The key that an agent uses for all sessions, since it serves only one customer.</summary>
    public const string AnyEndpoint = "";

    /// <summary>
    /// Above this size, a replay log grows by whole medium blocks. Otherwise each acknowledgement would permit a smaller write than the last.
    /// </summary>
    private const int SmallLog = 128 * 1024;

    private static readonly TimeSpan SearchInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The delay before searching for replay logs to drop.
    /// After a network or process pause all readers seem stalled, and healthy ones need time to acknowledge.
    /// </summary>
    private static readonly TimeSpan FirstSearchAfter = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A longer gap between waits for memory restarts <c>FirstSearchAfter</c>. An active transfer that lacks memory waits more often than this.
    /// </summary>
    private static readonly TimeSpan LongestGap = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new(); // a session takes it with its own lock held, and never the reverse
    private readonly Dictionary<string, long> _byEndpoint = []; // bytes held; no zero entries
    private long? _waitedAt;
    private long _searchAt;

    public TimeProvider Time => time;

    private long EndpointLimit => budget.Total / 8 * 5;

    private long Crowded => budget.Total / 8 * 7;

    private long EndpointCrowded => EndpointLimit / 32 * 31;

    /// <summary>Grants a replay log up to <paramref name="wanted"/> more bytes, and returns the amount.</summary>
    /// <param name="endpoint">The endpoint of its session.</param>
    /// <param name="held">The bytes that the log holds.</param>
    /// <param name="wanted">The bytes needed for the next write.</param>
    /// <param name="earned">The bytes allowed even beyond the log's share, if they are free.</param>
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

    /// <summary>Records that a replay log of <paramref name="endpoint"/> holds <paramref name="bytes"/> fewer.</summary>
    public void Return(string endpoint, int bytes)
    {
        if (bytes == 0)
            return;
        lock (_lock)
            Count(endpoint, -bytes);
    }

    /// <summary>
    /// Records that a transfer of <paramref name="endpoint"/> waits for memory. Returns true if the costly <see cref="ChooseDropped"/> should run now.
    /// </summary>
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

    /// <summary>Returns the stalled senders whose replay logs should be dropped to free memory for waiting transfers (rules 5 and 6).</summary>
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

    // Drops replay logs until stalled ones hold at most 3/4 of the limit. That margin is needed because an agent keeps in-flight bytes in its tunnel's log too.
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
                continue; // dropping this replay log would make the session unresumable, and free little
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
