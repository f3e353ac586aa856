using System.Text.Json.Serialization;

namespace Pico.Model;

/// <summary>How an endpoint does, from best to worst.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<EndpointState>))]
public enum EndpointState
{
    /// <summary>All upstreams are used, and hardly a request is an error.</summary>
    [JsonStringEnumMemberName("healthy")]
    Healthy,

    /// <summary>Some upstreams are left out, or more than one request in a hundred is an error.</summary>
    [JsonStringEnumMemberName("degraded")]
    Degraded,

    /// <summary>Half of the requests of the last second or two are errors, or the last three, if they are of the last minute.</summary>
    [JsonStringEnumMemberName("failing")]
    Failing,

    /// <summary>All upstreams are left out.</summary>
    [JsonStringEnumMemberName("unavailable")]
    Unavailable,

    /// <summary>It has no agent, and is expected or was lost. Only the cluster's view has such endpoints.</summary>
    [JsonStringEnumMemberName("offline")]
    Offline,
}

/// <summary>The words for <see cref="EndpointState"/>.</summary>
public static class EndpointStates
{
    /// <summary>The state as JSON and queries name it.</summary>
    public static string NameOf(EndpointState state) => state switch
    {
        EndpointState.Healthy => "healthy",
        EndpointState.Degraded => "degraded",
        EndpointState.Failing => "failing",
        EndpointState.Unavailable => "unavailable",
        _ => "offline",
    };
}
