using System.Collections.Concurrent;
using System.Net;

namespace Pico.Benchmarks.Soak;

/// <summary>How a node ends.</summary>
internal enum NodeEvent
{
    /// <summary>
    /// It is killed. That can fail requests, connections of the client proxy, and connections of <c>forward</c> that have carried no byte yet.
    /// </summary>
    Crash,

    /// <summary>It drains. That can cut only connections of the client proxy.</summary>
    Stop,
}

/// <summary>Tolerates the losses that <c>docs/availability.md#rolling-updates</c> lists, and only while their cause lasts. Any thread.</summary>
internal sealed class ListedLosses(SoakContext context)
{
    // The timestamp at which the latest event of each kind was over. It lies in the future while the event lasts.
    private readonly ConcurrentDictionary<NodeEvent, long> _ends = new();
    private readonly ConcurrentDictionary<string, int> _counts = new();

    /// <summary>The number of tolerated losses, by endpoint.</summary>
    public IReadOnlyDictionary<string, int> Counts => _counts;

    /// <summary>Records that an event lasts while <paramref name="action"/> runs.</summary>
    public async Task RecordAsync(NodeEvent kind, Func<Task> action)
    {
        _ends[kind] = long.MaxValue;
        await action();
        _ends[kind] = context.Time.GetTimestamp();
    }

    /// <summary>True if such an event has lasted at any time since a timestamp.</summary>
    public bool HasHappenedSince(NodeEvent kind, long timestamp) => _ends.GetValueOrDefault(kind) >= timestamp;

    /// <summary>Runs a step, and repeats it if it was lost during one of <paramref name="causes"/>. Any other loss fails the run.</summary>
    public Task RunStepAsync(string what, string endpoint, NodeEvent[] causes, Func<CancellationToken, Task> step) =>
        context.RunStepAsync($"{what} to {endpoint}", async cancellationToken =>
        {
            while (true)
            {
                var start = context.Time.GetTimestamp();
                try
                {
                    await step(cancellationToken);
                    return;
                }
                catch (Exception failure) when (IsListed(failure) && causes.Any(cause => HasHappenedSince(cause, start)))
                {
                    _counts.AddOrUpdate(endpoint, 1, (_, count) => count + 1);
                    await Task.Delay(TimeSpan.FromMilliseconds(250), context.Time, cancellationToken);
                }
            }
        });

    private static bool IsListed(Exception failure) => failure switch
    {
        EndOfStreamException => false, // a cut must never look like an orderly end
        HttpRequestException { StatusCode: { } status } => status is HttpStatusCode.BadGateway,
        _ => SoakContext.IsLoss(failure),
    };
}
