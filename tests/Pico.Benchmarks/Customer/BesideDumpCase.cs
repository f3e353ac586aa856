using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Customer;

/// <summary>One connection runs small queries while another fills a thin line. That needs little CPU, so the ways take no turns.</summary>
internal sealed record BesideDumpCase(LineShape Shape, TimeSpan Duration) : CustomerCase("customer-beside", "query during a dump", Shape)
{
    private static readonly NumberedRows Endless = new(Megabytes: 1_000);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <inheritdoc/>
    public override int Connections => 2;

    /// <inheritdoc/>
    public override async Task<CustomerSample> MeasureAsync(CustomerSite site, Turns turns, CancellationToken cancellationToken)
    {
        var time = site.Context.Time;
        // The dump ends with its session, after the measurement.
        var dump = site.Sessions[1].RunAsync($"\\copy ({Endless.Query}) to '/dev/null'", [], cancellationToken);
        await Task.Delay(WarmUp, time, cancellationToken);
        var (start, bytes, times) = (time.GetTimestamp(), site.Wire.BytesBack, new List<double>());
        do
        {
            times.Add(await site.Sessions[0].QueryAsync(cancellationToken));
            await Task.Delay(Pause, time, cancellationToken);
        }
        while (time.GetElapsedTime(start) < Duration);

        if (dump.IsCompleted)
            throw new BenchmarkException($"The dump ended before the queries did, after {await dump:0} ms.");
        // A way could win by leaving the line empty, so the log shows how full it was.
        var used = (double)(site.Wire.BytesBack - bytes) / Shape.BytesIn(time.GetElapsedTime(start));
        return new(Median.Of(times), $"at most {times.Max():0}; the dump used {used:P0} of the line");
    }
}
