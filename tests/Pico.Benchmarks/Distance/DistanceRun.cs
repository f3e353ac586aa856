using System.Net.Sockets;

namespace Pico.Benchmarks.Distance;

/// <summary>What a case has found.</summary>
/// <param name="Case">The case.</param>
/// <param name="Figures">Its rows.</param>
/// <param name="LateShare">The share of packets that came late, on the worse of its two lines.</param>
internal sealed record CaseResult(DistanceCase Case, IReadOnlyList<Figure> Figures, double LateShare)
{
    /// <summary>Its rows, with the line in front of the first.</summary>
    public IEnumerable<string[]> Rows() => Figures.Select((figure, i) => (string[])[i == 0 ? $"{Case.Shape}" : "", .. figure.Row()]);
}

/// <summary>Runs cases side by side, as many as two cores carry without delaying a packet.</summary>
internal sealed class DistanceRun(PicoSetup setup, TimeProvider time, Action<string> say) : IDisposable
{
    /// <summary>The Mbit/s of all running cases together.</summary>
    private const double MaxTraffic = 200;

    private static readonly TimeSpan CaseTimeout = TimeSpan.FromMinutes(3);

    // A start takes all the CPU that it gets, so only one route starts at a time.
    private readonly SemaphoreSlim _starting = new(1);

    // The idle connections of several cases would use up this process's file descriptors.
    private double MostAtOnce => setup.IsHalfFull ? 0 : MaxTraffic;

    public async Task<CaseResult[]> RunAsync(IEnumerable<DistanceCase> cases, CancellationToken cancellationToken)
    {
        List<(double Traffic, Task<CaseResult> Result)> started = [];
        foreach (var next in cases)
        {
            while (started.FindAll(run => !run.Result.IsCompleted) is { Count: > 0 } running && running.Sum(run => run.Traffic) + next.Traffic > MostAtOnce)
                await Task.WhenAny(running.Select(run => run.Result));
            if (started.Exists(run => run.Result.IsFaulted))
                break;
            started.Add((next.Traffic, RunAsync(next, cancellationToken)));
        }

        return await Task.WhenAll(started.Select(run => run.Result));
    }

    public void Dispose() => _starting.Dispose();

    private async Task<CaseResult> RunAsync(DistanceCase @case, CancellationToken cancellationToken)
    {
        await using var direct = await StartAsync(@case, @case.Reference(setup), cancellationToken);
        await using var pico = await StartAsync(@case, @case.Measured(setup), cancellationToken);
        say($"{@case.Name} runs in {pico.Line.Cloud.Name} and {pico.Line.Site.Name}");
        var figures = await MeasureAsync(@case, direct, pico, cancellationToken);
        var result = new CaseResult(@case, figures, Math.Max(direct.Line.Wire.LateShare, pico.Line.Wire.LateShare));
        var rows = string.Concat(figures.Select(figure => $"\n    {string.Join("  ", figure.Row())}"));
        say($"{@case.Name} has ended; {result.LateShare:P1} of its packets were late{rows}");
        return result;
    }

    private async Task<Figure[]> MeasureAsync(DistanceCase @case, Route direct, Route pico, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(CaseTimeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await @case.RunAsync(direct, pico, either.Token);
        }
        catch (Exception e) when (e is IOException or SocketException or HttpRequestException || timeout.IsCancellationRequested)
        {
            var reason = timeout.IsCancellationRequested ? $"no end within {CaseTimeout.TotalMinutes} minutes" : e.Message;
            say($"{@case.Name} has failed: {reason}\n{pico.Pico!.LastLines()}");
            return [new($"{@case.Name}: {reason}", null, double.NaN, "no failure", IsMet: false)];
        }
    }

    private async Task<Route> StartAsync(DistanceCase @case, PicoSetup? pico, CancellationToken cancellationToken)
    {
        await _starting.WaitAsync(cancellationToken);
        try
        {
            return await Route.StartAsync(@case.Shape, pico, time, cancellationToken);
        }
        finally
        {
            _starting.Release();
        }
    }
}
