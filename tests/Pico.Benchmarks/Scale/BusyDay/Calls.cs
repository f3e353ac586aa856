using System.Collections.Concurrent;
using System.Net.Sockets;

namespace Pico.Benchmarks.Scale.BusyDay;

/// <summary>The outcomes of one kind of traffic. Any thread.</summary>
internal sealed class Calls(TimeProvider time)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private readonly ConcurrentQueue<double> _milliseconds = [];
    private readonly ConcurrentQueue<string> _failures = [];
    private int _sentAgain;

    public int Count => _milliseconds.Count + Failed;

    public int Failed => _failures.Count;

    /// <summary>The requests that crossed the close of an idle connection.</summary>
    public int SentAgain => Volatile.Read(ref _sentAgain);

    /// <summary>The median of the successful calls in milliseconds; NaN if there are none.</summary>
    public double Median => Percentile(50);

    /// <summary>The median and the 99th percentile.</summary>
    public string Times => _milliseconds.IsEmpty ? "–" : $"{Median:N1} ms, {Percentile(99):N1} ms";

    /// <summary>Each cause of failures, and how often it occurred.</summary>
    public IEnumerable<string> Causes => _failures.CountBy(cause => cause).Select(cause => $"{cause.Value:N0} × {cause.Key}");

    /// <summary>Makes a call, and records its time or its failure. Returns false if it failed.</summary>
    public async Task<bool> RecordAsync(Func<CancellationToken, Task> call, CancellationToken cancellationToken)
    {
        using var deadline = Deadline.After(Timeout, time, cancellationToken);
        var start = time.GetTimestamp();
        try
        {
            await call(deadline.Token);
            _milliseconds.Enqueue(time.GetElapsedTime(start).TotalMilliseconds);
            return true;
        }
        catch (Exception e) when (e is IOException or SocketException || deadline.HasPassed)
        {
            RecordFailure(deadline.HasPassed ? "no answer in time" : e.GetBaseException().Message);
            return false;
        }
    }

    public void RecordFailure(string cause) => _failures.Enqueue(cause);

    public void RecordSentAgain() => Interlocked.Increment(ref _sentAgain);

    /// <summary>Adds the outcomes of <paramref name="other"/>, which has ended.</summary>
    public void Add(Calls other)
    {
        foreach (var milliseconds in other._milliseconds)
            _milliseconds.Enqueue(milliseconds);
        foreach (var cause in other._failures)
            RecordFailure(cause);
        Interlocked.Add(ref _sentAgain, other.SentAgain);
    }

    private double Percentile(int percent) => _milliseconds.Order().ToArray() is [_, ..] sorted ? sorted[sorted.Length * percent / 100] : double.NaN;
}
