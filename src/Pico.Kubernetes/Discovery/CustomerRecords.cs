using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;
using Pico.Model.Customers;
using Pico.Options.Tasks;

namespace Pico.Kubernetes.Discovery;

/// <summary>Watches one namespace's PicoCustomers for a server. The last list stays in effect while the API server is unreachable or refuses access.</summary>
/// <param name="access">The API server connection, which the caller still owns.</param>
/// <param name="home">The release's namespace.</param>
/// <param name="loggers">The logger factory.</param>
/// <param name="time">The clock.</param>
public sealed class CustomerRecords(KubeAccess access, string home, ILoggerFactory loggers, TimeProvider time)
{
    private readonly ILogger _logger = loggers.CreateLogger("Pico.Kubernetes");

    /// <summary>The index to notify of the endpoint IDs that records reserve; null if the server reads no PicoEndpoints.</summary>
    public EndpointClaims? Claims { get; init; }

    /// <summary>Follows the records until <paramref name="stop"/>.</summary>
    /// <param name="apply">Takes all records, after the first full list and after each change of a spec or of labels.</param>
    /// <param name="stop">Ends the work.</param>
    public async Task RunAsync(Action<IReadOnlyCollection<CustomerRecord>> apply, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(apply);
        var changes = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
        var store = new ObjectStore<PicoCustomer>();
        store.Changed += (_, before, after) =>
        {
            Claims?.NoteCustomer(before, after);
            // HaveSameSpec compares generations, which a label change does not raise. So compare the records too, which include the labels.
            if (!PicoCustomer.HaveSameSpec(before, after) || !before!.Record.Equals(after!.Record))
                changes.Writer.TryWrite(true);
        };
        var informer = new Informer<PicoCustomer, PicoCustomer>(access.Client, ResourceTypes.PicoCustomers, new(home), Trim, store, time, _logger)
        {
            Guard = access.Guard,
        };
        await Task.WhenAll(informer.RunAsync(stop), ProcessLoop.RunAsync("applying PicoCustomers", ApplyAsync, time, stop));

        async Task ApplyAsync()
        {
            await informer.Synced.WaitAsync(stop);
            while (true)
            {
                apply([.. store.All().Select(customer => customer.Record)]);
                await changes.Reader.ReadAsync(stop);
            }
        }
    }

    private static PicoCustomer? Trim(PicoCustomer customer)
    {
        customer.Status = customer.Status?.HeldIds is { } held ? new() { HeldIds = held } : null;
        return PicoCustomer.Trim(customer);
    }
}
