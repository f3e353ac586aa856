using Pico.Model.Customers;

namespace Pico.Server.Auth.Customers;

/// <summary>Lists the customers, and finds them by name. It has no lookup by endpoint ID, because another claim can outrank a customer's.</summary>
internal interface ICustomerDirectory
{
    /// <summary>Raised just before new customers that reuse the names of deleted ones take effect.</summary>
    event Action<IReadOnlyList<Customer>>? Recreating;

    /// <summary>Raised after the customers have changed, or a credential has expired.</summary>
    event Action? Changed;

    /// <summary>True while the customers are configured, but have not been read yet.</summary>
    bool AwaitsList { get; }

    /// <summary>Why the customers file is not fully applied; null if it is.</summary>
    string? FileError { get; }

    /// <inheritdoc cref="CustomerList.Digest"/>
    string Digest { get; }

    /// <inheritdoc cref="CustomerList.All"/>
    IReadOnlyCollection<Customer> All { get; }

    /// <inheritdoc cref="CustomerList.Find"/>
    Customer? Find(string name);

    /// <inheritdoc cref="CustomerList.ProblemsOf"/>
    IEnumerable<string> ProblemsOf(Customer customer);

    /// <summary>When <paramref name="token"/> expires; null: never. A customer's resource can change that while the tunnel is open.</summary>
    DateTimeOffset? ExpiryOf(VerifiedToken token);
}
