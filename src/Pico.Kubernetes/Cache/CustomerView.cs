using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Watching;
using Pico.Model.Customers;

namespace Pico.Kubernetes.Cache;

/// <summary>The leader's cache of PicoCustomers, with indexes of the credentials and PicoEndpoints in the release's namespace. Thread-safe.</summary>
internal sealed class CustomerView
{
    private readonly string _home;
    private readonly KeyIndex _byHash = new();
    private readonly KeyIndex _endpointsByCustomer = new();

    /// <summary>Creates an empty view.</summary>
    /// <param name="home">The release's namespace.</param>
    public CustomerView(string home)
    {
        _home = home;
        Resources.Changed += Note;
    }

    /// <summary>Raised when a resource needs to be reconciled.</summary>
    public event Action<ObjectKey>? Changed;

    /// <summary>The resources of all watched namespaces.</summary>
    public ObjectStore<PicoCustomer> Resources { get; } = new();

    /// <summary>Returns the key of the customer that an endpoint ID or PicoEndpoint name (<c>CUSTOMER-ENTRY</c>) refers to, or null.</summary>
    public ObjectKey? KeyOf(string? endpointId) =>
        endpointId?.LastIndexOf('-') is > 0 and var hyphen ? Resources.Get(new(_home, endpointId[..hyphen]))?.Key : null;

    /// <summary>The PicoEndpoints that belong to the customer.</summary>
    public ObjectKey[] EndpointsOf(PicoCustomer customer) => _endpointsByCustomer.Find(customer.Key.Name);

    /// <summary>Returns the record's problems as the servers see them, including a credential hash that another record also uses.</summary>
    public string[] ProblemsOf(PicoCustomer customer)
    {
        var others = HashesOf(customer).SelectMany(_byHash.Find).Distinct().Where(key => key != customer.Key).OrderBy(key => key.Name, StringComparer.Ordinal);
        var customers = others.Select(key => Resources.Get(key)?.Record).OfType<Customer>();
        return [.. new CustomerList([customer.Record, .. customers]).ProblemsOf(customer.Record)];
    }

    /// <summary>Updates the index of each customer's PicoEndpoints after a PicoEndpoint has changed.</summary>
    public void NoteEndpoint(ObjectKey key, PicoEndpoint? before, PicoEndpoint? after)
    {
        if (key.Namespace == _home)
            _endpointsByCustomer.Note(key, Customers(before), Customers(after));

        static string[] Customers(PicoEndpoint? endpoint) => endpoint is not null && EndpointMetadata.CustomerOf(endpoint) is { } name ? [name] : [];
    }

    private static string[] HashesOf(PicoCustomer? customer) => [.. (customer?.Record.Credentials ?? []).Select(credential => credential.Sha256)];

    private void Note(ObjectKey key, PicoCustomer? before, PicoCustomer? after)
    {
        if (key.Namespace == _home && !PicoCustomer.HaveSameSpec(before, after))
        {
            _byHash.Note(key, HashesOf(before), HashesOf(after));
            // Two records must not share a credential hash, so also reconcile each record that has one of this record's old or new hashes.
            foreach (var other in HashesOf(before).Union(HashesOf(after)).SelectMany(_byHash.Find))
                Changed?.Invoke(other);
        }

        Changed?.Invoke(key);
    }
}
