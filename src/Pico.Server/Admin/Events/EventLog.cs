using System.Globalization;
using Pico.Core;

namespace Pico.Server.Admin.Events;

/// <summary>
/// The last events of this node: a ring of bounded size, from which everybody who listens reads at a pace of his own. Nothing is kept for a listener, so a slow one costs
/// nothing and misses what the ring has forgotten. Any thread; adding never waits for anybody.
/// </summary>
internal sealed class EventLog(TimeProvider time)
{
    /// <summary>How many are remembered.</summary>
    public const int Capacity = 1000;

    /// <summary>How much of a message is kept, in characters.</summary>
    public const int MaxText = 300;

    /// <summary>How many endpoints of a refused agent are kept.</summary>
    public const int MaxEndpoints = 100;

    /// <summary>An agent that is refused asks again and again. The same refusal is kept once within this time.</summary>
    public static readonly TimeSpan RefusalInterval = TimeSpan.FromHours(1);

    // Of one kind: so many at once, and so many per second from then on; two thousand agents that come back at once must not push everything else out.
    private const int Burst = 100;
    private const int PerSecond = 5;

    private readonly string _life = time.GetUtcNow().ToUnixTimeMilliseconds().ToString("x", CultureInfo.InvariantCulture);
    private readonly Lock _gate = new();
    private readonly ServerEvent?[] _ring = new ServerEvent?[Capacity]; // under _gate
    private readonly (double Tokens, long At, int Suppressed)[] _kinds = NewKinds(time); // under _gate
    private readonly long[] _counts = new long[Enum.GetValues<EventKind>().Length];
    private readonly ChangeSignal _added = new(); // under _gate
    private long _next; // the number of the next event; under _gate

    /// <summary>How many of that kind there were, kept or not.</summary>
    public long CountOf(EventKind kind) => Volatile.Read(ref _counts[(int)kind]);

    /// <summary>Adds an event.</summary>
    public void Add(EventKind kind, EventLevel level, string subject, string message, IEnumerable<string>? endpoints = null, string customer = "")
    {
        Interlocked.Increment(ref _counts[(int)kind]);
        lock (_gate)
        {
            ref var ofKind = ref _kinds[(int)kind];
            var now = time.GetTimestamp();
            ofKind.Tokens = Math.Min(Burst, ofKind.Tokens + (PerSecond * time.GetElapsedTime(ofKind.At, now).TotalSeconds));
            ofKind.At = now;
            if (ofKind.Tokens < 1)
            {
                ofKind.Suppressed++;
                return;
            }

            ofKind.Tokens--;
            var number = _next++;
            var kept = endpoints?.Take(MaxEndpoints).ToArray();
            _ring[number % Capacity] = new ServerEvent(IdOf(number), time.GetUtcNow(), kind, level, Cut(subject), Cut(message), ofKind.Suppressed, kept)
            {
                Customer = customer.Length > 0 ? customer : null,
            };
            ofKind.Suppressed = 0;
            _added.Raise();
        }
    }

    /// <summary>
    /// Counts a refusal without keeping it, and gives true, if the same one was kept lately and nothing has happened to its agent or its endpoints since.
    /// <c>pico status check</c> looks for a refusal that came after an endpoint's last change.
    /// </summary>
    public bool CountIfRepeated(string who, string why, IEnumerable<string>? endpoints, string customer)
    {
        var (subject, message, since) = (Cut(who), Cut(why), time.GetUtcNow() - RefusalInterval);
        var patterns = endpoints?.Take(MaxEndpoints).ToArray();
        lock (_gate)
        {
            for (var number = _next - 1; number >= Math.Max(0, _next - Capacity); number--)
            {
                var kept = _ring[number % Capacity]!;
                if (kept.At <= since || IsChange(kept))
                    return false;
                if (!IsSame(kept))
                    continue;
                Interlocked.Increment(ref _counts[(int)EventKind.AgentRefused]);
                return true;
            }

            return false;
        }

        bool IsSame(ServerEvent kept) => kept.Kind == EventKind.AgentRefused && kept.Subject == subject
            && kept.Message.StartsWith(message, StringComparison.Ordinal) && (kept.Endpoints ?? []).SequenceEqual(patterns ?? []);

        bool IsChange(ServerEvent kept) => kept.Kind switch
        {
            EventKind.AgentConnected => kept.Subject == subject || kept.Customer == customer,
            EventKind.EndpointAppeared or EventKind.EndpointDisappeared =>
                patterns is null || Array.Exists(patterns, pattern => kept.Subject.AsSpan().StartsWith(pattern.AsSpan().TrimEnd('*'))),
            _ => false,
        };
    }

    /// <summary>
    /// Gives the events after the one with the ID <paramref name="after"/>, <paramref name="limit"/> at the most: the oldest of them. Null, or an ID of another life of the
    /// node, is before all.
    /// </summary>
    public EventPage Read(string? after, int limit)
    {
        lock (_gate)
        {
            var from = NumberAfter(after);
            var first = Math.Max(from, Math.Max(0, _next - Capacity));
            var items = new List<ServerEvent>();
            for (var number = first; number < _next && items.Count < limit; number++)
                items.Add(_ring[number % Capacity]!);
            return new EventPage(items, after is null ? 0 : first - from);
        }
    }

    /// <summary>Gives the last events, <paramref name="limit"/> at the most, the oldest of them first.</summary>
    public EventPage ReadLast(int limit)
    {
        lock (_gate)
        {
            var first = Math.Max(0, _next - Math.Min(limit, Capacity));
            var items = new List<ServerEvent>();
            for (var number = first; number < _next; number++)
                items.Add(_ring[number % Capacity]!);
            return new EventPage(items, Missed: 0);
        }
    }

    /// <summary>Completes when there is an event after the one with the ID <paramref name="after"/>.</summary>
    public Task WhenAfter(string? after)
    {
        lock (_gate)
            return NumberAfter(after) < _next ? Task.CompletedTask : _added.Next;
    }

    /// <summary>Shortens a text to <see cref="MaxText"/>.</summary>
    public static string Cut(string text) => text.Length <= MaxText ? text : string.Concat(text.AsSpan(0, MaxText - 1), "…");

    private static (double, long, int)[] NewKinds(TimeProvider time)
    {
        var kinds = new (double Tokens, long At, int Suppressed)[Enum.GetValues<EventKind>().Length];
        Array.Fill(kinds, (Burst, time.GetTimestamp(), 0));
        return kinds;
    }

    private string IdOf(long number) => string.Create(CultureInfo.InvariantCulture, $"{_life}-{number}");

    private long NumberAfter(string? id)
    {
        if (id is null || id.LastIndexOf('-') is var dash && (dash < 0 || !id.AsSpan(0, dash).SequenceEqual(_life)))
            return 0;
        return long.TryParse(id.AsSpan(dash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number < _next ? number + 1 : 0;
    }
}
