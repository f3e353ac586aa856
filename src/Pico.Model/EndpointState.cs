using System.Text.Json.Serialization;

namespace Pico.Model;

/// <summary>The health of an endpoint, from best to worst.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<EndpointState>))]
public enum EndpointState
{
    /// <summary>All upstreams are in rotation, and almost no requests fail.</summary>
    [JsonStringEnumMemberName("healthy")]
    Healthy,

    /// <summary>Some upstreams are out of rotation, or more than 1% of requests fail.</summary>
    [JsonStringEnumMemberName("degraded")]
    Degraded,

    /// <summary>
    /// No upstream reaches the service, or at least half of the requests in the last second or two failed, or the last three did and the latest
    /// failure is under a minute old.
    /// </summary>
    [JsonStringEnumMemberName("failing")]
    Failing,

    /// <summary>No upstream responds: its agents are silent, or the servers that hold their tunnels cannot be reached.</summary>
    [JsonStringEnumMemberName("unavailable")]
    Unavailable,

    /// <summary>The endpoint has no agent, although it is expected or was served before. Only the cluster-wide status uses this state.</summary>
    [JsonStringEnumMemberName("offline")]
    Offline,
}

/// <summary>The names of <see cref="EndpointState"/> values.</summary>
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
