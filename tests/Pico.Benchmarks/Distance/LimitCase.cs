using static Pico.Benchmarks.Distance.Exchanges;

namespace Pico.Benchmarks.Distance;

/// <summary>Transfers through an agent whose <c>max-bandwidth</c> is a fifth of its line, and an echo beside them. The direct line stays empty.</summary>
/// <param name="Transfer">The direction of the transfers.</param>
/// <param name="Count">How many run at once.</param>
internal sealed record LimitCase(Transfer Transfer, int Count) : DistanceCase($"limit-{Word(Transfer)}-{Count}", new(40, 5 * Limit))
{
    /// <summary>The agent's limit, in Mbit/s.</summary>
    private const int Limit = 10;

    private const double Tolerance = 0.1 * Limit;

    // An echo that waited behind the transfers' windows would take many times as long.
    private const double EchoRatio = 2;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    public override double Traffic => Limit;

    public override PicoSetup Measured(PicoSetup setup) => base.Measured(setup) with { MaxBandwidth = $"{Limit}Mbit/s" };

    public override async Task<Figure[]> RunAsync(Route direct, Route pico, CancellationToken cancellationToken)
    {
        await using var bulk = new Bulk(pico, pico.Http(), Transfer, Count);
        await Task.Delay(WarmUp, pico.Time, cancellationToken);
        var (start, before) = (pico.Time.GetTimestamp(), BytesOnLine(pico));
        var data = bulk.MeasureRateAsync(Duration, cancellationToken);
        var echoes = await Task.WhenAll(TimeEchoesAsync(direct, cancellationToken), TimeEchoesAsync(pico, cancellationToken));
        var onLine = (BytesOnLine(pico) - before) * 8 / pico.Time.GetElapsedTime(start).TotalMicroseconds;
        var failures = bulk.Failures + echoes[1].Count(double.IsInfinity);
        return
        [
            new($"{Words(Transfer, Count)} under a limit of {Limit} Mbit/s: on the line, Mbit/s", null, onLine,
                $"{Limit} ± {Tolerance}", Math.Abs(onLine - Limit) <= Tolerance),
            new("– of which data, Mbit/s", null, await data),
            Figure.AtMost("– echo beside them, p50 ms", Median.Of(echoes[0]), Median.Of(echoes[1]), EchoRatio),
            new("– the slowest echo, ms", echoes[0].Max(), echoes[1].Max()),
            new("– failures", null, failures, "0", failures == 0),
        ];
    }

    private static async Task<List<double>> TimeEchoesAsync(Route route, CancellationToken cancellationToken)
    {
        using var echo = route.Echo();
        await using var open = await echo.ConnectAsync(cancellationToken);

        // The first one also waits until the agent has connected to the service.
        await EchoAsync(open, cancellationToken);
        return await RepeatAsync(token => EchoAsync(open, token), Pause, Duration, route.Time, cancellationToken);
    }

    // A line's wire begins in the cloud, where the clients are.
    private long BytesOnLine(Route route) => Transfer == Transfer.Upload ? route.Line.Wire.BytesForth : route.Line.Wire.BytesBack;
}
