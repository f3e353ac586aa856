using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Customer;

/// <summary>A client connects, with TLS and a password, and runs one query.</summary>
internal sealed record ConnectCase(LineShape Shape, int Repeats) : CustomerCase("customer-connect", "connect and query", Shape)
{
    /// <inheritdoc/>
    public override async Task<CustomerSample> MeasureAsync(CustomerSite site, Turns turns, CancellationToken cancellationToken)
    {
        return CustomerSample.Of(await RepeatAsync(Repeats, () => turns.TakeAsync(ConnectAsync, cancellationToken)));

        // psql does not time its connecting.
        async Task<double> ConnectAsync()
        {
            var start = site.Context.Time.GetTimestamp();
            await site.Sessions[0].RunAsync("\\connect\nselect 1;", ["1"], cancellationToken);
            return site.Context.Time.GetElapsedTime(start).TotalMilliseconds;
        }
    }
}
