using System.Collections.Concurrent;
using Pico.Benchmarks.Database;

namespace Pico.Benchmarks.Customer;

/// <summary>Measures how long a client waits for a distant customer's PostgreSQL: directly, through a reverse SSH tunnel, and through Pico.</summary>
internal sealed class CustomerRun(Workspace workspace, CustomerWay[] ways, TimeProvider time, Action<string> say) : IAsyncDisposable
{
    /// <summary>Its group for <c>--only</c>, and its section in the manual.</summary>
    public const string Name = "customer";

    /// <summary>A step includes the other ways' turns.</summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(5);

    private readonly CustomerSite[] _sites = [.. ways.Select(way => new CustomerSite(way, workspace, time))];
    private readonly Turns _turns = new();

    /// <summary>Measures each case on each way, once in each round.</summary>
    public async Task<CustomerReport> RunAsync(CustomerCase[] cases, int rounds, CancellationToken cancellationToken)
    {
        var files = Task.Run(() => Array.ForEach(cases, row => row.Prepare(workspace)), cancellationToken);
        await Task.WhenAll(files, RunOnEachAsync("The start", (site, _) => site.StartAsync(cases[0].Shape), cancellationToken));
        ConcurrentQueue<(CustomerCase Case, string Way, double Milliseconds)> samples = [];
        for (var round = 1; round <= rounds; round++)
        {
            foreach (var row in cases)
            {
                say($"round {round} of {rounds}: {row.Name}, {row.Shape}");
                // The ways take their turns in this order.
                Random.Shared.Shuffle(_sites);
                await RunOnEachAsync("Connecting", ConnectAsync, cancellationToken);
                await RunOnEachAsync(row.Name, MeasureAsync, cancellationToken);
                await Task.WhenAll(_sites.Select(site => site.DisconnectAsync()));

                async Task ConnectAsync(CustomerSite site, CancellationToken stop)
                {
                    // A loss in a tunnel's handshake would end its slow start before the measurement begins.
                    site.Wire.Reshape(row.Shape with { LossPercent = 0 });
                    await site.ConnectAsync(row.Connections, stop);
                }

                async Task MeasureAsync(CustomerSite site, CancellationToken stop)
                {
                    site.Wire.Reshape(row.Shape);
                    var sample = await row.MeasureAsync(site, _turns, stop);
                    samples.Enqueue((row, site.Way.Name, sample.Milliseconds));
                    say($"    {site.Way.Name}: {sample.Milliseconds:N0} ms ({sample.Detail}); {site.Wire.LateShare:P1} of its packets were late");
                }
            }
        }

        return new(cases, [.. ways.Select(way => way.Name)], samples.ToLookup(sample => (sample.Case, sample.Way), sample => sample.Milliseconds));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_sites.Select(site => site.DisposeAsync().AsTask()));
        _turns.Dispose();
    }

    private Task RunOnEachAsync(string what, Func<CustomerSite, CancellationToken, Task> step, CancellationToken cancellationToken) =>
        Task.WhenAll(_sites.Select(site =>
            Steps.RunAsync($"{what} on the way '{site.Way.Name}'", stop => step(site, stop), StepTimeout, () => [site.LastLines()], time, cancellationToken)));
}
