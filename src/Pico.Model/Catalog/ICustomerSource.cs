using Pico.Model.Customers;

namespace Pico.Model.Catalog;

/// <summary>Hands the customers' records to a server from outside, as Kubernetes does.</summary>
/// <remarks>A node keeps no copy of the records over a restart, since an old copy could admit what was withdrawn since.</remarks>
public interface ICustomerSource
{
    /// <summary>True if there can be no records, because their resource type is not installed.</summary>
    bool IsNotInstalled => false;

    /// <summary>Watches the records until <paramref name="stop"/> is cancelled. After an error, watching continues and the last list stays in force.</summary>
    /// <param name="apply">
    /// Receives all records after the first complete read and after each change, on one thread at a time. Their names are unique.
    /// Until the first call the server admits no customer.
    /// </param>
    /// <param name="stop">Cancelled when the server stops.</param>
    Task RunAsync(Action<IReadOnlyCollection<Customer>> apply, CancellationToken stop);
}
