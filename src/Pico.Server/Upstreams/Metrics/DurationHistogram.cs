using System.Collections.Immutable;
using System.Diagnostics;

namespace Pico.Server.Upstreams.Metrics;

/// <summary>The last traced request of a histogram's bucket.</summary>
internal sealed record TraceExemplar(ActivityTraceId TraceId, ActivitySpanId SpanId, double Seconds, DateTimeOffset At);

/// <summary>The durations of one endpoint's requests. Any thread; it takes no lock, and allocates only for a traced request.</summary>
internal sealed class DurationHistogram
{
    /// <summary>The buckets' upper bounds, in seconds.</summary>
    public static readonly ImmutableArray<double> Bounds =
        [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, double.PositiveInfinity];

    private readonly long[] _counts = new long[Bounds.Length];
    private readonly TraceExemplar?[] _exemplars = new TraceExemplar?[Bounds.Length];
    private double _sum;

    /// <summary>The sum of all durations, in seconds.</summary>
    public double Sum => Volatile.Read(ref _sum);

    /// <summary>True until the first duration is recorded.</summary>
    public bool IsEmpty => !_counts.AsSpan().ContainsAnyExcept(0);

    /// <summary>How many durations are in that bucket, and in no lower one.</summary>
    public long CountOf(int bucket) => Volatile.Read(ref _counts[bucket]);

    /// <summary>The exemplar of that bucket; null if none of its requests was traced.</summary>
    public TraceExemplar? ExemplarOf(int bucket) => Volatile.Read(ref _exemplars[bucket]);

    /// <summary>Counts a duration, and takes the current span as its exemplar.</summary>
    public void Record(TimeSpan duration, TimeProvider time)
    {
        var (seconds, bucket) = (duration.TotalSeconds, 0);
        while (seconds > Bounds[bucket])
            bucket++;
        Interlocked.Increment(ref _counts[bucket]);
        var sum = Sum;
        while (Interlocked.CompareExchange(ref _sum, sum + seconds, sum) != sum)
            sum = Sum;
        if (Activity.Current is { Recorded: true } span)
            Volatile.Write(ref _exemplars[bucket], new(span.TraceId, span.SpanId, seconds, time.GetUtcNow()));
    }
}
