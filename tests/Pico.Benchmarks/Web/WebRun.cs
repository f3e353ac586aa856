using System.Collections.Concurrent;
using Pico.Benchmarks.Customer;
using Pico.Benchmarks.Database;
using Pico.Benchmarks.Distance;

namespace Pico.Benchmarks.Web;

/// <summary>Measures how long a client waits for a distant pod's HTTP and gRPC: directly, and through Pico.</summary>
internal sealed class WebRun(WebWay[] ways, TimeProvider time, Action<string> say)
{
    /// <summary>Its group for <c>--only</c>, and its section in the manual.</summary>
    public const string Name = "web";

    /// <summary>A step includes the other ways' turns.</summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(3);

    private readonly ConcurrentQueue<(WebCase Case, string Way, double Milliseconds)> _samples = [];

    /// <summary>Measures each case on each way. Each round has new lines and processes.</summary>
    public async Task<WebReport> RunAsync(WebCase[] cases, int rounds, CancellationToken cancellationToken)
    {
        for (var round = 1; round <= rounds; round++)
        {
            say($"round {round} of {rounds}");
            await RunRoundAsync(cases, cancellationToken);
        }

        return new(cases, [.. ways.Select(way => way.Name)], _samples.ToLookup(sample => (sample.Case, sample.Way), sample => sample.Milliseconds));
    }

    private async Task RunRoundAsync(WebCase[] cases, CancellationToken cancellationToken)
    {
        await using var started = new DisposableStack();
        List<(string Way, Route Route)> routes = [];
        foreach (var way in ways.Shuffle())
            routes.Add((way.Name, started.Add(await way.StartAsync(time, cancellationToken))));

        using var turns = new Turns();
        foreach (var row in cases)
        {
            var times = await Task.WhenAll(routes.Select(async each =>
            {
                await Steps.RunAsync($"{row.Name} on the way '{each.Way}'", RecordAsync, StepTimeout, LastLines, time, cancellationToken);
                return $"{each.Way} {_samples.Last(sample => sample.Way == each.Way).Milliseconds:N0}";

                async Task RecordAsync(CancellationToken stop) => _samples.Enqueue((row, each.Way, await MeasureAsync(row, each.Route, turns, stop)));

                IEnumerable<string> LastLines() => [each.Route.Pico?.LastLines() ?? ""];
            }));
            say($"    {row.Name}, ms: {string.Join("; ", times.Order())}");
        }

        say($"    on the worst line, {routes.Max(each => each.Route.Line.Wire.LateShare):P1} of the packets were late");
    }

    /// <summary>Returns the median in milliseconds. The ways take turns, so that none slows another, but they rest at the same time.</summary>
    private async Task<double> MeasureAsync(WebCase row, Route route, Turns turns, CancellationToken cancellationToken)
    {
        using var clients = new WebClients(route);
        if (row.Pause == TimeSpan.Zero)
            return Median.Of((await turns.TakeAsync(() => RepeatAsync(row.WarmUps + row.Repeats), cancellationToken))[row.WarmUps..]);

        await RepeatAsync(row.WarmUps);
        List<double> times = [];
        while (times.Count < row.Repeats)
        {
            await Task.Delay(row.Pause, time, cancellationToken);
            times.AddRange(await turns.TakeAsync(() => RepeatAsync(1), cancellationToken));
        }

        return Median.Of(times);

        async Task<double[]> RepeatAsync(int count)
        {
            var milliseconds = new double[count];
            for (var i = 0; i < count; i++)
            {
                var start = time.GetTimestamp();
                await row.RunAsync(clients, cancellationToken);
                milliseconds[i] = time.GetElapsedTime(start).TotalMilliseconds;
            }

            return milliseconds;
        }
    }
}
