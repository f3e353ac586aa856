using System.Text.Json.Serialization;
using Pico.Model;

namespace Pico.Kubernetes.Remote;

/// <summary>What the controller reads of a server's <c>/status/ports</c>: all of it, or a change.</summary>
/// <param name="ServicePorts">The range in which the server opens ports; null if it opens none.</param>
/// <param name="Items">Its ports, and the remote endpoints without one.</param>
internal sealed record ServerAnswer(string? ServicePorts, IReadOnlyList<AnsweredPort> Items)
{
    /// <summary>What it knows of customers' agents; null from a version without customers.</summary>
    public IReadOnlyList<CustomerPresence>? Customers { get; init; }

    /// <summary>True while it has never read the customers' records, and so admits none.</summary>
    public bool AwaitsCustomers { get; init; }

    /// <summary>In a change: the endpoints that it no longer lists.</summary>
    public IReadOnlyList<string>? Removed { get; init; }

    /// <summary>In a change: the customers that it no longer lists.</summary>
    public IReadOnlyList<string>? RemovedCustomers { get; init; }

    /// <summary>The whole answer after <paramref name="change"/>. An endpoint or customer in it replaces all that was known under that name.</summary>
    public ServerAnswer With(ServerAnswer change) =>
        new(change.ServicePorts, Replace(Items, change.Items, change.Removed, static port => port.Endpoint))
        {
            AwaitsCustomers = change.AwaitsCustomers,
            Customers = Replace(Customers ?? [], change.Customers ?? [], change.RemovedCustomers, static customer => customer.Name),
        };

    private static T[] Replace<T>(IReadOnlyList<T> known, IReadOnlyList<T> changed, IReadOnlyList<string>? removed, Func<T, string> nameOf)
    {
        var outdated = changed.Select(nameOf).Concat(removed ?? []).ToHashSet(StringComparer.Ordinal);
        return [.. known.Where(item => !outdated.Contains(nameOf(item))), .. changed];
    }
}

/// <summary>One endpoint at one server. <paramref name="Upstreams"/> counts the whole cluster; <paramref name="Agents"/> are those at this server.</summary>
internal sealed record AnsweredPort(string Endpoint, int Port, string Source, string State, string? Error, int Upstreams, IReadOnlyList<AnsweredAgent>? Agents)
{
    /// <summary>The last agent for this endpoint that the server refused.</summary>
    public Refusal? Refusal { get; init; }

    /// <summary>When its service last stopped or began to answer.</summary>
    public ServiceChange? Service { get; init; }
}

/// <summary>A tunnel of an agent.</summary>
internal sealed record AnsweredAgent(string Id, DateTimeOffset? TokenExpiresAt);

/// <summary>Reads a <see cref="ServerAnswer"/> without reflection.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ServerAnswer))]
internal sealed partial class ServerAnswerJson : JsonSerializerContext;
