using Pico.Kubernetes.Discovery;
using Pico.Model.Customers;
using Pico.Server.Auth.Customers;

namespace Pico.Cli.Kubernetes;

/// <summary>Supplies the server's customer records from PicoCustomer resources.</summary>
internal sealed class KubernetesCustomers(CustomerRecords records) : ICustomerSource
{
    /// <inheritdoc/>
    public Task RunAsync(Action<IReadOnlyCollection<CustomerRecord>> apply, CancellationToken stop) => records.RunAsync(apply, stop);
}
