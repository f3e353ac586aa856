namespace Pico.Benchmarks.Distance;

/// <summary>A transfer beside a pool of idle connections, each of which has carried as much before.</summary>
internal sealed record IdleCase(Transfer Transfer) : DistanceCase($"idle-{Word(Transfer)}", new(150, 50))
{
    private const int PoolSize = 30;
    private const int Bytes = 10_000_000;
    private const int Repeats = 3;
    private const double AgentMegabytes = 40;

    // A line that carries less than this during a pause has come to rest.
    private const int RestingBytes = 50_000;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2.5);

    // Direct connections do not notice each other, so the direct route needs no pool.
    public override double Traffic => Shape.Megabits;

    public override async Task<Figure[]> RunAsync(Route direct, Route pico, CancellationToken cancellationToken)
    {
        LineClient[] pool = [.. Enumerable.Range(0, PoolSize).Select(_ => pico.Tcp())];
        try
        {
            // One after the other, so that each grows its window to all that the line carries.
            var slowest = 0.0;
            foreach (var client in pool)
                slowest = Math.Max(slowest, await TimeAsync(pico, client, Transfer, Bytes, cancellationToken));

            var seconds = await Task.WhenAll(MeasureAsync(direct, cancellationToken), MeasureAsync(pico, cancellationToken));
            Figure[] figures =
            [
                Figure.AtMost($"{Word(Transfer)} of 10 MB beside {PoolSize} idle connections, s", seconds[0], seconds[1], 1.2),
                new($"– the slowest of these {PoolSize}, s", null, slowest),
            ];
            return Transfer == Transfer.Upload ? [.. figures, await WakeAsync(pico, pool, cancellationToken)] : figures;
        }
        finally
        {
            foreach (var client in pool)
                client.Dispose();
        }
    }

    /// <summary>All connections send at once to a service that does not read, until every buffer on the way is full.</summary>
    private static async Task<Figure> WakeAsync(Route pico, LineClient[] pool, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] uploads = [.. pool.Select(client => client.UploadAsync(SiteService.Unread, Bulk.Endless, stop.Token))];
        long before;
        do
        {
            before = pico.Line.Wire.Bytes;
            await Task.Delay(Pause, pico.Time, cancellationToken);
        }
        while (pico.Line.Wire.Bytes - before > RestingBytes);

        var (peak, broken) = (pico.Pico!.AgentPeakBytes / 1e6, Array.FindAll(uploads, upload => upload.IsCompleted));
        await stop.CancelAsync();
        await Task.WhenAll(uploads).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return broken.Length == 0
            ? new("– all send, the service does not read: agent's peak, MB", null, peak, $"≤ {AgentMegabytes}", peak <= AgentMegabytes)
            : throw new IOException($"{broken.Length} connections broke while the service did not read: {broken[0].Exception?.GetBaseException().Message}");
    }

    private async Task<double> MeasureAsync(Route route, CancellationToken cancellationToken)
    {
        var seconds = new double[Repeats];
        for (var i = 0; i < Repeats; i++)
        {
            await Task.Delay(Pause, route.Time, cancellationToken);
            using var client = route.Tcp();
            seconds[i] = await TimeAsync(route, client, Transfer, Bytes, cancellationToken);
        }

        return Median.Of(seconds);
    }
}
