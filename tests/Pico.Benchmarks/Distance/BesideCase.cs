using static Pico.Benchmarks.Distance.Exchanges;

namespace Pico.Benchmarks.Distance;

/// <summary>An echo of one byte and a small request, on open connections, while transfers fill the line. New connections are tried as well.</summary>
internal sealed record BesideCase(double Megabits, Transfer Transfer, int Count)
    : DistanceCase($"beside-{Megabits}-{Word(Transfer)}-{Count}", new(50, Megabits))
{
    private const int SmallBytes = 128;
    private const int AllowanceBytes = 16 * 1024;
    private const double Ratio = 1.5;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan PauseBetweenConnections = TimeSpan.FromSeconds(2);

    public override async Task<Figure[]> RunAsync(Route direct, Route pico, CancellationToken cancellationToken)
    {
        var results = await Task.WhenAll(MeasureAsync(direct, cancellationToken), MeasureAsync(pico, cancellationToken));
        var (without, with) = (results[0], results[1]);
        return
        [
            Latency($"echo during {Words(Transfer, Count)}, p50 ms", without.Echo, with.Echo),
            Latency("– small request, p50 ms", without.Request, with.Request),
            new("– failures", without.Failures, with.Failures, "0", with.Failures == 0),
            new($"– {Words(Transfer, Count)}, Mbit/s", without.Rate, with.Rate),
        ];
    }

    private Figure Latency(string what, double direct, double pico)
    {
        var withAllowance = 1 + (Shape.TimeFor(AllowanceBytes).TotalMilliseconds / direct);
        return Figure.AtMost(what, direct, pico, Math.Max(Ratio, withAllowance));
    }

    private async Task<Result> MeasureAsync(Route route, CancellationToken cancellationToken)
    {
        using var web = route.Http();
        using var echo = route.Echo();
        await using var open = await echo.ConnectAsync(cancellationToken);
        await EchoAsync(open, cancellationToken);
        await RequestAsync(cancellationToken);

        await using var bulk = new Bulk(route, route.Http(), Transfer, Count);
        await Task.Delay(WarmUp, route.Time, cancellationToken);
        var rate = bulk.MeasureRateAsync(Duration, cancellationToken);
        var samples = await Task.WhenAll(
            RepeatAsync(token => EchoAsync(open, token), Pause, Duration, route.Time, cancellationToken),
            RepeatAsync(RequestAsync, Pause, Duration, route.Time, cancellationToken),
            RepeatAsync(ConnectAndEchoAsync, PauseBetweenConnections, Duration, route.Time, cancellationToken));
        var failures = bulk.Failures + samples.Sum(kind => kind.Count(double.IsInfinity));
        return new(Median.Of(samples[0]), Median.Of(samples[1]), failures, await rate);

        Task RequestAsync(CancellationToken token) => web.TransferAsync(Transfer.Download, SmallBytes, token);

        async Task ConnectAndEchoAsync(CancellationToken token)
        {
            await using var connection = await echo.ConnectAsync(token);
            await EchoAsync(connection, token);
        }
    }

    private sealed record Result(double Echo, double Request, int Failures, double Rate);
}
