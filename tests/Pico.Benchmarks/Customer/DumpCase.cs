using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Customer;

/// <summary>psql copies rows out of the database, and each byte is compared.</summary>
internal sealed record DumpCase(string Name, LineShape Shape, NumberedRows Rows) : CustomerCase(Name, $"{Rows.Megabytes} MB dump", Shape)
{
    /// <inheritdoc/>
    public override void Prepare(Workspace workspace) => Rows.Write(workspace);

    /// <inheritdoc/>
    public override async Task<CustomerSample> MeasureAsync(CustomerSite site, Turns turns, CancellationToken cancellationToken)
    {
        var command = $"\\copy ({Rows.Query}) to program 'cmp - \"{Rows.PathIn(site.Context.Workspace)}\" >&2 && echo same'";
        // Loss keeps CUBIC so slow that it needs little CPU.
        var onlyWaits = Shape.LossPercent > 0 && site.Way.CongestionControl == Line.Cubic;
        var milliseconds = await (onlyWaits ? DumpAsync() : turns.TakeAsync(DumpAsync, cancellationToken));
        return new(milliseconds, $"{Rows.Megabytes * 8e3 / milliseconds:0} Mbit/s");

        Task<double> DumpAsync() => site.Sessions[0].RunAsync(command, ["same"], cancellationToken);
    }
}
