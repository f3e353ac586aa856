using Pico.Core.Files;
using Pico.Model.Customers;

namespace Pico.Model.WorkloadClusters;

/// <summary>One item of a PicoWorkloadCluster's <c>spec.endpoints</c>.</summary>
/// <param name="Name">The part of the endpoint ID that follows the cluster's name and a hyphen.</param>
/// <param name="Namespace">The namespace of the workload cluster whose pods may register the ID.</param>
/// <param name="Clients">The ServiceAccounts of the server cluster that may reach it (<see cref="CustomerClients"/>).</param>
/// <param name="IsPublic">True if every client of the proxy port may reach it.</param>
public sealed record WorkloadClusterEndpoint(string Name, string Namespace, IReadOnlyList<string> Clients, bool IsPublic)
{
    private static readonly string[] Fields = ["name", "namespace", "clients", "public"];

    /// <summary>False if the item has a mistake. It still reserves its ID.</summary>
    public bool IsValid { get; init; } = true;

    /// <summary>Its endpoint ID in the cluster named <paramref name="cluster"/>.</summary>
    public string IdIn(string cluster) => $"{cluster}-{Name}";

    /// <summary>Reads <c>endpoints</c> of <paramref name="spec"/>. The names in the result differ. An item without a usable name is omitted.</summary>
    internal static WorkloadClusterEndpoint[] ReadAll(FieldReader spec, List<string> problems)
    {
        var endpoints = new List<WorkloadClusterEndpoint>();
        foreach (var fields in spec.Items("endpoints", CustomerRules.MaxEndpoints))
        {
            if (Read(fields, problems) is not { } endpoint)
                continue;
            var twin = endpoints.FindIndex(other => other.Name == endpoint.Name);
            if (twin < 0)
            {
                endpoints.Add(endpoint);
                continue;
            }

            problems.Add($"{fields.Path}.name \"{FieldReader.Hide(endpoint.Name)}\" is a duplicate: give each item a unique name");
            endpoints[twin] = endpoint with { IsValid = false };
        }

        return [.. endpoints];
    }

    private static WorkloadClusterEndpoint? Read(FieldReader fields, List<string> problems)
    {
        var before = problems.Count;
        if (!fields.Expect(Fields))
            return null;
        var name = CustomerRules.ReadEntryName(fields);
        var @namespace = $"{fields.Find("namespace")}";
        if (!CustomerClients.IsNamespace(@namespace))
            fields.Refuse<string>("namespace", "the name of one namespace in the workload cluster, in lowercase");
        var clients = fields.Texts("clients", CustomerClients.MaxItems, CustomerClients.IsItem, CustomerClients.Rule);
        var isPublic = fields.Switch("public") ?? false;

        // Endpoint IDs ignore case, so the invalid name "DB" closes the ID of "db".
        name = name.ToLowerInvariant();
        return CustomerRules.IsEntryName(name) ? new(name, @namespace, clients, isPublic) { IsValid = problems.Count == before } : null;
    }
}
