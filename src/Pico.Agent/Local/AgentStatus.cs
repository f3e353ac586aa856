using System.Text.Json.Serialization;
using Pico.Core.Net;

namespace Pico.Agent.Local;

/// <summary>The response body of <c>/status</c>.</summary>
internal sealed record AgentStatus(
    string Name,
    string Version,
    bool Ready,
    bool Draining,
    IReadOnlyList<AgentEndpointStatus> Endpoints,
    IReadOnlyList<AgentTunnelStatus> Tunnels,
    TrafficStatus Traffic)
{
    /// <summary>Why it has no tunnel; null if it has one, or has not failed yet.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Failure { get; init; }

    /// <summary><see cref="Failure"/> for programs.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ConnectFailure? FailureCause { get; init; }

    /// <summary>The option <c>max-bandwidth</c>; null if there is no limit.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? MaxBitsPerSecond { get; init; }

    /// <summary>The IDs of the endpoints whose <c>until</c> has passed.</summary>
    public IReadOnlyList<string> Expired { get; init; } = [];

    /// <summary>What is wrong with the token file, the connection log and the endpoints file, in words.</summary>
    public IReadOnlyList<string> Problems { get; init; } = [];

    /// <summary>The configuration file that is in force. Only the status socket tells it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public LoadedConfig? Config { get; init; }
}

/// <summary>Only <c>/check</c> says why a service is unreachable.</summary>
internal sealed record AgentEndpointStatus(
    string Id, string Protocol, string Target, bool Healthy, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Unreachable)
{
    /// <summary><see cref="Unreachable"/> for programs.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ConnectFailure? UnreachableCause { get; init; }

    /// <summary>On how many tunnels a node has accepted it.</summary>
    public int Registered { get; init; }

    /// <summary>What a server has warned of when it accepted the endpoint.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Warning { get; init; }

    /// <summary>The rules of a proxy.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Allow { get; init; }

    /// <summary>When access to it ends.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Until { get; init; }
}

/// <summary>Streams are those open now; the round trip is the shortest recent one.</summary>
internal sealed record AgentTunnelStatus(
    string Node,
    string Zone,
    string Address,
    DateTimeOffset Since,
    bool Leaving,
    int Streams,
    double RoundTripMs,
    int Registered,
    IReadOnlyDictionary<string, string> Refused)
{
    /// <summary>True while it has no connection.</summary>
    public bool Resuming { get; init; }

    /// <summary>How often it went on over another connection.</summary>
    public int Resumes { get; init; }

    /// <summary>The algorithm for what the agent sends; null where the system does not tell, as are the next two.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? CongestionControl { get; init; }

    /// <summary>What the line to the server carried when the kernel last measured it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? BytesPerSecond { get; init; }

    /// <summary>How many segments the present connection has sent again.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? Retransmissions { get; init; }
}

/// <summary>Since the start; active is now.</summary>
internal sealed record TrafficStatus(long ActiveStreams, long AcceptedStreams, long RefusedStreams, long BytesToServices, long BytesFromServices);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true, GenerationMode = JsonSourceGenerationMode.Serialization)]
[JsonSerializable(typeof(AgentStatus))]
internal sealed partial class AgentStatusJson : JsonSerializerContext;
