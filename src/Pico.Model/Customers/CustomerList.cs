namespace Pico.Model.Customers;

/// <summary>All records at one moment, with the rules that hold between records. It never changes.</summary>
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
            // Two holders show that a hash is shared. More would only cost time.
            foreach (var credential in record.Credentials)
                _byHash[credential.Sha256] = _byHash.TryGetValue(credential.Sha256, out var holders) ? [holders[0], record] : [record];
        }
    }

    /// <summary>No records.</summary>
    public static CustomerList Empty { get; } = new([]);

    /// <summary>The records, in no order.</summary>
    public IReadOnlyCollection<CustomerRecord> All => _byName.Values;

    /// <summary>The same for all lists that admit the same agents and clients, whatever their order. The first use computes it.</summary>
    public string Digest => field ??= ListDigest.Of(All.SelectMany(DigestLines));

    /// <summary>The record of that name; null if there is none.</summary>
    public CustomerRecord? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>The record and the entry that have <paramref name="endpointId"/>, in either case; null if none has.</summary>
    public (CustomerRecord Customer, CustomerEndpoint Endpoint)? FindEndpoint(string endpointId) =>
        _byEndpoint.TryGetValue(endpointId, out var found) ? found : null;

    /// <summary>The clients of the record that has <paramref name="endpointId"/>, in either case; none if no record has it. Allocates nothing.</summary>
    public IReadOnlyList<string> ClientsOf(ReadOnlySpan<char> endpointId) =>
        _byEndpoint.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(endpointId, out var found) ? found.Customer.Clients : [];

    /// <summary>True if <paramref name="endpointId"/>, in either case, is a suspended customer's, or if its entry has a mistake.</summary>
    public bool IsClosed(string endpointId)
    {
        ArgumentNullException.ThrowIfNull(endpointId);
        if (FindEndpoint(endpointId) is { } entry)
            return entry.Customer.IsSuspended;
        // An entry's name has no hyphen.
        return endpointId.LastIndexOf('-') is > 0 and var hyphen
            && _byName.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(endpointId.ToLowerInvariant().AsSpan(0, hyphen), out var record)
            && (record.HasUnknownIds || record.WrongIds.Contains(endpointId, StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>The record that has the hash. If several have it, two of them: such a hash admits nobody.</summary>
    public IReadOnlyList<CustomerRecord> HoldersOf(string sha256) => _byHash.GetValueOrDefault(sha256, []);

    /// <summary>All that is wrong with <paramref name="record"/>: its own problems, and hashes that another record has too.</summary>
    public IEnumerable<string> ProblemsOf(CustomerRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        return record.Problems.Concat(
            from credential in record.Credentials
            let other = HoldersOf(credential.Sha256).FirstOrDefault(holder => holder.Name != record.Name)
            where other is not null
            select $"spec.credentials has {credential.Fingerprint}, which the customer {other.Name} has too, so it admits neither: give each its own secret");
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
