using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using Pico.Server.Node;

namespace Pico.Server.Limits;

/// <summary>Counts what hits a limit, and says so in the log, each limit once in <see cref="LogThrottle.Interval"/>.</summary>
internal sealed partial class LimitMetrics
{
    private readonly long[] _hits = new long[LimitNames.Count];
    private readonly LogThrottle[] _throttles = new LogThrottle[LimitNames.Count];
    private readonly Func<string?>?[] _holders = new Func<string?>?[LimitNames.Count];
    private readonly TimeProvider _time;
    private readonly ILogger _logger;

    public LimitMetrics(IMeterFactory meters, TimeProvider time, ILogger<LimitMetrics> logger)
    {
        (_time, _logger) = (time, logger);
        ServerMeter.Of(meters).CreateObservableCounter("pico.limit.hits", Measure, "{hit}", "Refusals caused by a limit.");
    }

    /// <summary>A limit was hit, by whom, and how often so far: as often as it is logged.</summary>
    public event Action<Limit, string, long>? Reached;

    /// <summary>What was refused because of <paramref name="limit"/> so far.</summary>
    public long Hits(Limit limit) => Volatile.Read(ref _hits[(int)limit]);

    /// <summary>Adds to a message about a shared limit who holds most of it, unless <paramref name="holder"/> is null.</summary>
    public static string WithHolder(string message, string? holder) => holder is null ? message : $"{message}. Largest user: {holder}";

    /// <summary>Makes reports of a shared <paramref name="limit"/> name the site that holds most. <paramref name="describe"/> may give null.</summary>
    public void NameHolder(Limit limit, Func<string?> describe) => _holders[(int)limit] = describe;

    /// <summary>Something was refused. <paramref name="who"/> hit the limit: an endpoint, an address, a tunnel.</summary>
    public void Hit(Limit limit, string who)
    {
        if (Count(limit))
            Report(limit, WithHolder(who, _holders[(int)limit]?.Invoke()));
    }

    /// <summary>Counts a refusal. If this returns true, the caller must <see cref="Report"/> it. So a text is built only when it is needed.</summary>
    public bool Count(Limit limit)
    {
        Interlocked.Increment(ref _hits[(int)limit]);
        return _throttles[(int)limit].TryTake(_time);
    }

    /// <summary>Logs that <paramref name="who"/> has reached <paramref name="limit"/>, and raises <see cref="Reached"/>.</summary>
    public void Report(Limit limit, string who)
    {
        LogHit(LimitNames.Of(limit), who, Hits(limit));
        Reached?.Invoke(limit, who, Hits(limit));
    }

    private IEnumerable<Measurement<long>> Measure()
    {
        for (var i = 0; i < _hits.Length; i++)
            yield return new Measurement<long>(Volatile.Read(ref _hits[i]), new KeyValuePair<string, object?>("limit", LimitNames.Of((Limit)i)));
    }

    [LoggerMessage(2501, LogLevel.Warning, "The limit {Limit} was reached by {Who}. Refusals so far: {Hits}.")]
    private partial void LogHit(string limit, string who, long hits);
}
