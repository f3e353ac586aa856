using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Pico.Model;

/// <summary>
/// A node's ports and customers, as the controller follows them: all of them, or a change. It holds no traffic, so an idle cluster sends nothing.
/// Nodes before 0.2.0 send a <see cref="PortPage"/>, which reads as all of them.
/// </summary>
/// <param name="ServicePorts">See <see cref="PortPage.ServicePorts"/>.</param>
/// <param name="Items">All ports of each endpoint that has changed.</param>
public sealed record PortChanges(string? ServicePorts, IReadOnlyList<PortStatus> Items)
{
    /// <summary>Reads and writes it. A member that an older node leaves out keeps its default, also a required one.</summary>
    public static JsonTypeInfo<PortChanges> Json { get; } = (JsonTypeInfo<PortChanges>)new JsonSerializerOptions(PortChangesJson.Default.Options)
    {
        TypeInfoResolver = PortChangesJson.Default.WithAddedModifier(RequireNothing),
    }.GetTypeInfo(typeof(PortChanges));

    /// <summary>The node that answers.</summary>
    public string? Node { get; init; }

    /// <summary>See <see cref="PortPage.FileError"/>.</summary>
    public string? FileError { get; init; }

    /// <summary>True while the node has not read the records, and so admits no customer.</summary>
    public bool AwaitsCustomers { get; init; }

    /// <summary>In a change: the endpoints that have no port any more.</summary>
    public IReadOnlyList<string>? Removed { get; init; }

    /// <summary>Each customer that has changed, as far as this node knows it; null from a version without customers.</summary>
    public IReadOnlyList<CustomerPresence>? Customers { get; init; }

    /// <summary>In a change: the customers that it no longer lists.</summary>
    public IReadOnlyList<string>? RemovedCustomers { get; init; }

    /// <summary>The whole answer after <paramref name="change"/>. An endpoint or customer in it replaces all that was known under that name.</summary>
    public PortChanges With(PortChanges change) => change with
    {
        Items = Replace(Items, change.Items, change.Removed, static port => port.Endpoint),
        Customers = Replace(Customers ?? [], change.Customers ?? [], change.RemovedCustomers, static customer => customer.Name),
        Removed = null,
        RemovedCustomers = null,
    };

    /// <summary>A whole answer as a report of <paramref name="node"/>, with the ports that come from <paramref name="source"/>.</summary>
    public NodeReport ToReport(string node, bool isReady, string source) => new(node, 0, 0, [], [], Customers ?? [])
    {
        IsReady = isReady,
        AwaitsCustomers = AwaitsCustomers,
        Ports = [.. Items.Where(port => port.Source == source)],
    };

    private static T[] Replace<T>(IReadOnlyList<T> known, IReadOnlyList<T> changed, IReadOnlyList<string>? removed, Func<T, string> nameOf)
    {
        var outdated = changed.Select(nameOf).Concat(removed ?? []).ToHashSet(StringComparer.Ordinal);
        return [.. known.Where(item => !outdated.Contains(nameOf(item))), .. changed];
    }

    private static void RequireNothing(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
            property.IsRequired = false;
    }
}

/// <summary>The metadata behind <see cref="PortChanges.Json"/>.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(PortChanges))]
internal sealed partial class PortChangesJson : JsonSerializerContext;
