using System.Text.Json.Serialization;

namespace Pico.Kubernetes.Remote;

/// <summary>What the controller reads of a server's <c>GET /status/ports</c>.</summary>
/// <param name="ServicePorts">The range in which the server opens ports; null if it opens none.</param>
/// <param name="Items">Its ports, and the remote endpoints without one.</param>
internal sealed record ServerAnswer(string? ServicePorts, IReadOnlyList<AnsweredPort> Items);

/// <summary>One endpoint at one server. <paramref name="Upstreams"/> counts the whole cluster; <paramref name="Agents"/> are those at this server.</summary>
internal sealed record AnsweredPort(string Endpoint, int Port, string Source, string State, string? Error, int Upstreams, IReadOnlyList<AnsweredAgent>? Agents);

/// <summary>A tunnel of an agent.</summary>
internal sealed record AnsweredAgent(string Id, DateTimeOffset? TokenExpiresAt);

/// <summary>Reads a <see cref="ServerAnswer"/> without reflection.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ServerAnswer))]
internal sealed partial class ServerAnswerJson : JsonSerializerContext;
