using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Customer;

/// <summary>A pooled connection has fetched large results before. It rests, and then fetches another.</summary>
internal sealed record PauseCase(LineShape Shape, int Repeats) : CustomerCase("customer-pause", "1 MB result after 2 s idle", Shape)
{
    private const int EarlierResults = 2;

    private static readonly NumberedRows Rows = new(Megabytes: 1);
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    /// <inheritdoc/>
    public override async Task<CustomerSample> MeasureAsync(CustomerSite site, Turns turns, CancellationToken cancellationToken)
    {
        var earlier = await RepeatAsync(EarlierResults, FetchAsync);
        var sample = CustomerSample.Of(await RepeatAsync(Repeats, async () =>
        {
            await Task.Delay(Pause, site.Context.Time, cancellationToken);
            return await FetchAsync();
        }));
        return sample with { Detail = $"{sample.Detail}; the connection's first took {earlier[0]:0}" };

        Task<double> FetchAsync() => turns.TakeAsync(() => site.Sessions[0].RunAsync($"{Rows.Query};", Rows.Generate(), cancellationToken), cancellationToken);
    }
}
