using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Customer;

/// <summary>Many clients run small queries on a lossy line. The figure is the mean, because a median would hide the queries that a loss delays.</summary>
internal sealed record ClientsCase(LineShape Shape, int QueriesOfEach) : CustomerCase("customer-clients", $"query, {Clients} clients", Shape)
{
    private const int Clients = 16;

    /// <inheritdoc/>
    public override int Connections => Clients;

    /// <inheritdoc/>
    public override async Task<CustomerSample> MeasureAsync(CustomerSite site, Turns turns, CancellationToken cancellationToken)
    {
        var ofEach = await turns.TakeAsync(() => Task.WhenAll(site.Sessions.Select(QueryAsync)), cancellationToken);
        double[] times = [.. ofEach.SelectMany(own => own)];
        return new(times.Average(), $"median {Median.Of(times):0}, at most {times.Max():0}");

        // Clients that started together would share a tunnel's packets, and so meet fewer losses than independent clients do.
        async Task<double[]> QueryAsync(PsqlSession session, int number)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(Shape.RoundTripMilliseconds) * number / Clients, site.Context.Time, cancellationToken);
            return await RepeatAsync(QueriesOfEach, () => session.QueryAsync(cancellationToken));
        }
    }
}
