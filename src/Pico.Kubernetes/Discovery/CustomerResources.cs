using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;
using Pico.Model.Catalog;
using Pico.Model.Customers;

namespace Pico.Kubernetes.Discovery;

/// <summary>Watches one namespace's PicoCustomers for a server. The last list stays in effect while the API server is unreachable or refuses access.</summary>
/// <param name="access">The API server connection, which the caller still owns.</param>
/// <param name="home">The release's namespace.</param>
/// <param name="loggers">The logger factory.</param>
/// <param name="time">The clock.</param>
public sealed class CustomerResources(KubeAccess access, string home, ILoggerFactory loggers, TimeProvider time) : ICustomerSource
{
    private readonly ILogger _logger = loggers.CreateLogger("Pico.Kubernetes");
    private readonly ObjectStore<PicoCustomer> _store = new();
    private readonly Channel<bool> _changes = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private Informer<PicoCustomer, PicoCustomer>? _informer;

    /// <summary>The index to notify of the endpoint IDs that records reserve; null if the server reads no PicoEndpoints.</summary>
    public EndpointClaims? Claims { get; init; }

    /// <inheritdoc/>
    public bool IsNotInstalled => _informer is { NotInstalled.IsCompleted: true };

    /// <inheritdoc/>
    /// <remarks>After a failure it can be called again, and goes on with the same watch.</remarks>
    public async Task RunAsync(Action<IReadOnlyCollection<Customer>> apply, CancellationToken stop)
    {
        ArgumentNullException.ThrowIfNull(apply);
        if (_informer is null)
        {
            _store.Changed += (_, before, after) => Note(before, after);
            _informer = new(access.Client, ResourceTypes.PicoCustomers, new(home), Trim, _store, time, _logger) { Guard = access.Guard };
            BackgroundTask.Watch(_informer.RunAsync(stop), "watching PicoCustomers");
        }

        await _informer.Synced.WaitAsync(stop);
        while (true)
        {
            apply([.. _store.All().Select(customer => customer.Record)]);
            await _changes.Reader.ReadAsync(stop);
        }
    }

    private void Note(PicoCustomer? before, PicoCustomer? after)
    {
        Claims?.NoteCustomer(before, after);
        // HaveSameSpec compares generations, which a label change does not raise. So compare the records too, which include the labels.
        if (!PicoCustomer.HaveSameSpec(before, after) || !before!.Record.Equals(after!.Record))
            _changes.Writer.TryWrite(true);
    }

    private static PicoCustomer? Trim(PicoCustomer customer)
    {
        customer.Status = customer.Status?.HeldIds is { } held ? new() { HeldIds = held } : null;
        return PicoCustomer.Trim(customer);
    }
}
