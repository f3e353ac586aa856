using System.Text.Json;
using k8s.Models;
using Pico.Kubernetes.Reconciling;
using Pico.Kubernetes.Releases;
using Pico.Kubernetes.Remote;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Model.Customers;
using Pico.Options.Endpoints;

namespace Pico.Kubernetes.Customers;

/// <summary>
/// Keeps a remote PicoEndpoint for each entry of a record that has a port. It changes only those with the customer's label.
/// The record owns its PicoEndpoints, so Kubernetes deletes them with it, also if no controller runs.
/// If a restore lacks the record, they and their Services stay, and reach nobody until the record is restored too.
/// </summary>
internal sealed class CustomerEndpoints(ObjectWriter writer, ClusterView view)
{
    /// <summary>The customer that the PicoEndpoint was made for or handed to; null for any other, also for a copy under another name.</summary>
    public static string? CustomerOf(PicoEndpoint endpoint) =>
        endpoint.GetLabel(PicoNames.Customer) is { } customer && endpoint.Key.Name.LastIndexOf('-') == customer.Length
        && endpoint.Key.Name.StartsWith(customer, StringComparison.Ordinal) ? customer : null;

    /// <summary>
    /// Deletes the PicoEndpoints whose entry or port is gone. That of a wrong entry stays, and so its Service keeps its address. The record becomes its owner.
    /// </summary>
    public async Task RemoveUnwantedAsync(PicoCustomer customer, CancellationToken stop)
    {
        var name = customer.Key.Name;
        var wanted = customer.Entries.Where(entry => Field(entry, "port") is not null).Select(entry => $"{name}-{Field(entry, "name")}").ToHashSet();
        var unwanted = view.Customers.EndpointsOf(customer).Where(key => !wanted.Contains(key.Name));
        foreach (var endpoint in unwanted.Select(view.Endpoints.Get).OfType<PicoEndpoint>())
            await writer.DeleteAsync(ResourceTypes.PicoEndpoints, endpoint, stop);
        await AdoptAsync(customer, wanted, stop);
    }

    /// <summary>The IDs that the record holds already, and those that it may take since no workload has them.</summary>
    public List<string> IdsToHold(PicoCustomer customer) => [.. customer.Ids.Where(id => OwnerOf(customer, id) is not { IsRemote: false })];

    /// <summary>Makes the entry's PicoEndpoint as it should be. Gives what stands in the way; null if nothing does.</summary>
    public async Task<Programming?> KeepAsync(PicoCustomer customer, CustomerEndpoint entry, CancellationToken stop)
    {
        var (key, owner) = (customer.Key with { Name = entry.Id }, OwnerOf(customer, entry.Id));
        if (owner is { IsRemote: false })
            return new(false, "Conflict", $"The PicoEndpoint {owner.Key} has this ID and is not remote: rename the entry, or delete that resource.");
        if (entry.Port is null)
            return null;

        var existing = view.Endpoints.Get(key);
        var stranger = existing is null ? owner : CustomerOf(existing) == customer.Key.Name ? null : existing;
        if (stranger is not null)
        {
            var canHandOver = stranger is { IsRemote: true } && stranger.Key == key;
            var advice = canHandOver ? $"hand it over with the label {PicoNames.Customer}={customer.Key.Name}" : "delete it";
            return new(false, Programming.NameTaken, $"The PicoEndpoint {stranger.Key.Name} exists and is not this record's: {advice}, or leave the port out.");
        }

        return await writer.WriteAsync(ResourceTypes.PicoEndpoints, existing, Build(customer, entry, key), RemoteObjects.Patch, stop);
    }

    private static JsonElement? Field(JsonElement entry, string name) =>
        entry.ValueKind == JsonValueKind.Object && entry.TryGetProperty(name, out var field) ? field : null;

    // Nothing else writes the PicoEndpoint of a wrong entry. One that a backup has restored needs its owner, or it would outlive the record.
    private async Task AdoptAsync(PicoCustomer customer, HashSet<string> wanted, CancellationToken stop)
    {
        var ofWrongEntries = view.Customers.EndpointsOf(customer).Where(key => wanted.Contains(key.Name) && customer.Record.WrongIds.Contains(key.Name));
        foreach (var endpoint in ofWrongEntries.Select(view.Endpoints.Get).OfType<PicoEndpoint>().Where(e => Release.MarkOf(e.Metadata) == view.Releases.Own))
        {
            var owned = new PicoEndpoint { Metadata = Metadata(customer, endpoint.Key), Spec = endpoint.Spec };
            await writer.WriteAsync(ResourceTypes.PicoEndpoints, endpoint, owned, RemoteObjects.Patch, stop);
        }
    }

    // The index learns of a hold a moment after the cache has the record.
    private PicoEndpoint? OwnerOf(PicoCustomer customer, string endpointId)
    {
        var owner = view.Claims.Owner(endpointId);
        return owner is { IsRemote: false } && customer.HeldIds.Contains(endpointId) ? null : owner;
    }

    // An entry has a PicoEndpoint's settings under the same names. Its port and from belong to the Service.
    private PicoEndpoint Build(PicoCustomer customer, CustomerEndpoint entry, ObjectKey key)
    {
        var written = customer.Entries[entry.Index];
        var spec = KubeJson.Deserialize<PicoEndpointSpec>(written);
        spec.Settings = PolicyFields.Names.Where(field => spec.Setting(field) is not null).ToDictionary(field => field, field => spec.Settings![field]);
        (spec.EndpointId, spec.Protocol, spec.Port) = (entry.Id, entry.Protocol, null);
        (spec.Remote, spec.Service) = (new(), KubeJson.Deserialize<RemoteService>(written));
        return new() { Metadata = Metadata(customer, key), Spec = spec };
    }

    private V1ObjectMeta Metadata(PicoCustomer customer, ObjectKey key) => new()
    {
        Name = key.Name,
        NamespaceProperty = key.Namespace,
        Labels = new Dictionary<string, string>(PicoNames.MadeBy(view.Releases.Own)) { [PicoNames.Customer] = customer.Key.Name },
        OwnerReferences = [ResourceTypes.PicoCustomers.AsOwner(customer.Metadata)],
    };
}
