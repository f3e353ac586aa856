using Pico.Model.Customers;

namespace Pico.Server.Auth.Customers;

/// <summary>Hands the customers' records to a server from outside, as Kubernetes does.</summary>
/// <remarks>A node keeps no copy of the records over a restart, since an old copy could admit what was withdrawn since.</remarks>
public interface ICustomerSource
{
    /// <summary>Follows the records until <paramref name="stop"/>. Troubles never end it: the last list then stays in force.</summary>
    /// <param name="apply">
    /// Takes all records, first when they have all been read and then after each change, from one thread at a time. Their names differ.
    /// Until the first call the server admits no customer.
    /// </param>
    /// <param name="stop">The server stops.</param>
    Task RunAsync(Action<IReadOnlyCollection<CustomerRecord>> apply, CancellationToken stop);
}
