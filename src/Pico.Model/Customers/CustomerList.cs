namespace Pico.Model.Customers;

/// <summary>An immutable snapshot of all customer records, which also detects conflicts between them.</summary>
public sealed class CustomerList
{
    private readonly Dictionary<string, Customer> _byName;
    private readonly Dictionary<string, CustomerClaim> _byEndpoint;
    private readonly Dictionary<string, Customer[]> _byHash;

    /// <summary>Indexes <paramref name="customers"/>, whose names must differ.</summary>
    public CustomerList(IReadOnlyCollection<Customer> customers)
    {
        ArgumentNullException.ThrowIfNull(customers);
        _byName = new(customers.Count, StringComparer.Ordinal);
        _byEndpoint = new(customers.Count, StringComparer.OrdinalIgnoreCase);
        _byHash = new(customers.Count, StringComparer.Ordinal);
        foreach (var customer in customers)
        {
            _byName.Add(customer.Name, customer);
            foreach (var endpoint in customer.Endpoints)
                _byEndpoint[endpoint.Id] = new(customer, endpoint);
            foreach (var id in customer.WrongIds)
                _byEndpoint.TryAdd(id, new(customer, Entry: null));
            // Keep at most two records per hash, which is enough to detect a shared secret.
            foreach (var credential in customer.Credentials)
                _byHash[credential.Sha256] = _byHash.TryGetValue(credential.Sha256, out var holders) ? [holders[0], customer] : [customer];
        }
    }

    /// <summary>No records.</summary>
    public static CustomerList Empty { get; } = new([]);

    /// <summary>The records, in no order.</summary>
    public IReadOnlyCollection<Customer> All => _byName.Values;

    /// <summary>A digest that is equal for lists that admit the same agents and clients, in any order. Computed on first use.</summary>
    public string Digest => field ??= ListDigest.Of(All.SelectMany(DigestLines));

    /// <summary>The record of that name; null if there is none.</summary>
    public Customer? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Returns a customer's claim on <paramref name="endpointId"/>, in either case; null if none has one. Allocates nothing.</summary>
    /// <remarks>Another claim can outrank it, so a server asks its catalog instead.</remarks>
    public CustomerClaim? FindClaim(ReadOnlySpan<char> endpointId)
    {
        if (_byEndpoint.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(endpointId, out var claim))
            return claim;
        // An ID is CUSTOMER-ENTRY, and only CUSTOMER can contain hyphens, so split at the last hyphen.
        var hyphen = endpointId.LastIndexOf('-');
        if (hyphen is <= 0 or > CustomerRules.MaxIdLength)
            return null;
        Span<char> name = stackalloc char[hyphen];
        endpointId[..hyphen].ToLowerInvariant(name);
        _byName.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name, out var customer);
        return customer is { HasUnknownIds: true } ? new(customer, Entry: null) : null;
    }

    /// <summary>Returns up to two records that have the hash. A hash that several records share admits nobody.</summary>
    public IReadOnlyList<Customer> HoldersOf(string sha256) => _byHash.GetValueOrDefault(sha256, []);

    /// <summary>All that is wrong with <paramref name="customer"/>: its own problems, and hashes that another record has too.</summary>
    public IEnumerable<string> ProblemsOf(Customer customer)
    {
        ArgumentNullException.ThrowIfNull(customer);
        return customer.Problems.Concat(
            from credential in customer.Credentials
            let other = HoldersOf(credential.Sha256).FirstOrDefault(holder => holder.Name != customer.Name)
            where other is not null
            select $"spec.credentials shares {credential.Fingerprint} with customer {other.Name}, so that secret is rejected for both: "
                + "give each customer its own secret");
    }

    private static IEnumerable<string> DigestLines(Customer customer) =>
    [
        $"{customer.Name} {customer.IsSuspended} {customer.HasUnknownIds}",
        .. customer.Credentials.Select(credential => $"{customer.Name} {credential.Sha256} {credential.Expires?.UtcTicks}"),
        .. customer.Endpoints.Select(endpoint => $"{endpoint.Id} {endpoint.Protocol} {endpoint.IsPublic} {endpoint.Policy}"),
        .. customer.Clients.Select(client => $"{customer.Name} client {client}"),
        .. customer.WrongIds,
    ];
}

/// <summary>A customer's claim on one endpoint ID.</summary>
/// <param name="Customer">The customer.</param>
/// <param name="Entry">Its entry for the ID; null if that is invalid.</param>
public readonly record struct CustomerClaim(Customer Customer, CustomerEndpoint? Entry)
{
    /// <summary>True if the customer is suspended, or the entry is invalid.</summary>
    public bool IsClosed => Entry is null || Customer.IsSuspended;

    /// <summary>The ServiceAccounts that may reach the endpoint; empty if the entry is invalid.</summary>
    public IReadOnlyList<string> Clients => Entry is null ? [] : Customer.Clients;
}
