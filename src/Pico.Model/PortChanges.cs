using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Pico.Model;

/// <summary>
/// A node's ports and customers as streamed to the controller, either the full state or a delta.
/// It has no traffic statistics, so an idle cluster sends no changes.
/// </summary>
/// <param name="ServicePorts">See <see cref="PortPage.ServicePorts"/>.</param>
/// <param name="Items">All ports of each endpoint that has changed.</param>
public sealed record PortChanges(string? ServicePorts, IReadOnlyList<PortStatus> Items)
{
    /// <summary>The JSON contract.</summary>
    public static JsonTypeInfo<PortChanges> Json => PortChangesJson.Default.PortChanges;

    /// <summary>The node that answers.</summary>
    public string? Node { get; init; }

    /// <summary>See <see cref="PortPage.FileError"/>.</summary>
    public string? FileError { get; init; }

    /// <summary>True while the node has not read the records, and so admits no customer.</summary>
    public bool AwaitsCustomers { get; init; }

    /// <summary>In a delta, the endpoints that no longer have a port.</summary>
    public IReadOnlyList<string>? Removed { get; init; }

    /// <summary>Each customer that has changed, as far as this node knows it.</summary>
    public IReadOnlyList<CustomerPresence> Customers { get; init; } = [];

    /// <summary>In a delta, the customers that the node no longer lists.</summary>
    public IReadOnlyList<string>? RemovedCustomers { get; init; }

    /// <summary>Each workload cluster that has changed. Resources appear once the server has read them.</summary>
    public IReadOnlyList<WorkloadClusterReport> WorkloadClusters { get; init; } = [];

    /// <summary>In a delta, the workload clusters that the server no longer lists.</summary>
    public IReadOnlyList<string>? RemovedWorkloadClusters { get; init; }

    /// <summary>
    /// Returns the full state after applying <paramref name="change"/>. Each item in the delta replaces all entries of that name.
    /// </summary>
    public PortChanges With(PortChanges change) => change with
    {
        Items = Replace(Items, change.Items, change.Removed, static port => port.Endpoint),
        Customers = Replace(Customers, change.Customers, change.RemovedCustomers, static customer => customer.Name),
        WorkloadClusters = Replace(WorkloadClusters, change.WorkloadClusters, change.RemovedWorkloadClusters, static cluster => cluster.Setup.Name),
        Removed = null,
        RemovedCustomers = null,
        RemovedWorkloadClusters = null,
    };

    /// <summary>Converts the full state to a report of <paramref name="node"/>, keeping only the ports from <paramref name="source"/>.</summary>
    public NodeReport ToReport(string node, bool isReady, string source) => new(node, 0, 0, [], [], Customers)
    {
        IsReady = isReady,
        AwaitsCustomers = AwaitsCustomers,
        WorkloadClusters = WorkloadClusters,
        Ports = [.. Items.Where(port => port.Source == source)],
    };

    private static T[] Replace<T>(IReadOnlyList<T> known, IReadOnlyList<T> changed, IReadOnlyList<string>? removed, Func<T, string> nameOf)
    {
        var outdated = changed.Select(nameOf).Concat(removed ?? []).ToHashSet(StringComparer.Ordinal);
        return [.. known.Where(item => !outdated.Contains(nameOf(item))), .. changed];
    }
}

/// <summary>The metadata behind <see cref="PortChanges.Json"/>.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(PortChanges))]
internal sealed partial class PortChangesJson : JsonSerializerContext;
