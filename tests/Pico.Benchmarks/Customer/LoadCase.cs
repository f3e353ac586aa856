using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Customer;

/// <summary>psql copies rows into the database, which checks them afterwards.</summary>
internal sealed record LoadCase(LineShape Shape, NumberedRows Rows) : CustomerCase("customer-load", $"{Rows.Megabytes} MB bulk load", Shape)
{
    /// <inheritdoc/>
    public override void Prepare(Workspace workspace) => Rows.Write(workspace);

    /// <inheritdoc/>
    public override Task<CustomerSample> MeasureAsync(CustomerSite site, Turns turns, CancellationToken cancellationToken)
    {
        return turns.TakeAsync(LoadAsync, cancellationToken);

        async Task<CustomerSample> LoadAsync()
        {
            var session = site.Sessions[0];
            await session.RunAsync("create temporary table sink (line text compression lz4);", [], cancellationToken);
            var milliseconds = await session.RunAsync($"\\copy sink from '{Rows.PathIn(site.Context.Workspace)}'", [], cancellationToken);
            await session.RunAsync($"{Rows.CountQuery};", [$"{Rows.Count}"], cancellationToken);
            return new(milliseconds, $"{Rows.Megabytes * 8e3 / milliseconds:0} Mbit/s");
        }
    }
}
