namespace Pico.Model.Customers;

/// <summary>An immutable snapshot of all customer records, which also detects conflicts between them.</summary>
public sealed class CustomerList
{
    private readonly Dictionary<string, CustomerRecord> _byName;
    private readonly Dictionary<string, (CustomerRecord Customer, CustomerEndpoint Endpoint)> _byEndpoint;
    private readonly Dictionary<string, CustomerRecord[]> _byHash;

    /// <summary>Indexes <paramref name="records"/>, whose names must differ.</summary>
    public CustomerList(IReadOnlyCollection<CustomerRecord> records)
    {
        ArgumentNullException.ThrowIfNull(records);
        _byName = new(records.Count, StringComparer.Ordinal);
        _byEndpoint = new(records.Count, StringComparer.OrdinalIgnoreCase);
        _byHash = new(records.Count, StringComparer.Ordinal);
        foreach (var record in records)
        {
            _byName.Add(record.Name, record);
            foreach (var endpoint in record.Endpoints)
                _byEndpoint.Add(endpoint.Id, (record, endpoint));
            // Keep at most two records per hash, which is enough to detect a shared secret.
            foreach (var credential in record.Credentials)
                _byHash[credential.Sha256] = _byHash.TryGetValue(credential.Sha256, out var holders) ? [holders[0], record] : [record];
        }
    }

    /// <summary>No records.</summary>
    public static CustomerList Empty { get; } = new([]);

    /// <summary>The records, in no order.</summary>
    public IReadOnlyCollection<CustomerRecord> All => _byName.Values;

    /// <summary>A digest that is equal for lists that admit the same agents and clients, in any order. Computed on first use.</summary>
    public string Digest => field ??= ListDigest.Of(All.SelectMany(DigestLines));

    /// <summary>The record of that name; null if there is none.</summary>
    public CustomerRecord? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Finds the record and entry for <paramref name="endpointId"/>, ignoring case; null if there is none.</summary>
    public (CustomerRecord Customer, CustomerEndpoint Endpoint)? FindEndpoint(string endpointId) =>
        _byEndpoint.TryGetValue(endpointId, out var found) ? found : null;

    /// <summary>The clients of the record that has <paramref name="endpointId"/>, ignoring case; empty if no record has it. Allocates nothing.</summary>
    public IReadOnlyList<string> ClientsOf(ReadOnlySpan<char> endpointId) =>
        _byEndpoint.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(endpointId, out var found) ? found.Customer.Clients : [];

    /// <summary>True if <paramref name="endpointId"/> belongs to a suspended customer or an invalid entry. Ignores case.</summary>
    public bool IsClosed(string endpointId)
    {
        ArgumentNullException.ThrowIfNull(endpointId);
        if (FindEndpoint(endpointId) is { } entry)
            return entry.Customer.IsSuspended;
        // An ID is CUSTOMER-ENTRY, and only CUSTOMER can contain hyphens, so split at the last hyphen.
        return endpointId.LastIndexOf('-') is > 0 and var hyphen
            && _byName.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(endpointId.ToLowerInvariant().AsSpan(0, hyphen), out var record)
            && (record.HasUnknownIds || record.WrongIds.Contains(endpointId, StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>Returns up to two records that have the hash. A hash that several records share admits nobody.</summary>
    public IReadOnlyList<CustomerRecord> HoldersOf(string sha256) => _byHash.GetValueOrDefault(sha256, []);

    /// <summary>All that is wrong with <paramref name="record"/>: its own problems, and hashes that another record has too.</summary>
    public IEnumerable<string> ProblemsOf(CustomerRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        return record.Problems.Concat(
            from credential in record.Credentials
            let other = HoldersOf(credential.Sha256).FirstOrDefault(holder => holder.Name != record.Name)
            where other is not null
            select $"spec.credentials shares {credential.Fingerprint} with customer {other.Name}, so that secret is rejected for both: "
                + "give each customer its own secret");
    }

    private static IEnumerable<string> DigestLines(CustomerRecord record) =>
    [
        $"{record.Name} {record.IsSuspended} {record.HasUnknownIds}",
        .. record.Credentials.Select(credential => $"{record.Name} {credential.Sha256} {credential.Expires?.UtcTicks}"),
        .. record.Endpoints.Select(endpoint => $"{endpoint.Id} {endpoint.Protocol} {endpoint.IsPublic} {endpoint.Policy}"),
        .. record.Clients.Select(client => $"{record.Name} client {client}"),
        .. record.WrongIds,
    ];
}
