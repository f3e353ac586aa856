using System.Text.Json.Serialization;
using k8s.Models;

namespace Pico.Kubernetes.Resources;

/// <summary>What is: written by the controller alone, and only when it changed.</summary>
internal sealed class PicoEndpointStatus
{
    /// <summary>The generation that the rest is about.</summary>
    [JsonPropertyName("observedGeneration")]
    public long? ObservedGeneration { get; set; }

    /// <summary>Accepted, Programmed, Ready; Connected for a remote endpoint.</summary>
    [JsonPropertyName("conditions")]
    public IList<V1Condition>? Conditions { get; set; }

    /// <summary>Ranks the resource among those with the same ID. A status that is written without it keeps the stored value.</summary>
    [JsonPropertyName("claim")]
    public ClaimRecord? Claim { get; set; }

    /// <summary>Ready and all live agents, such as <c>2/3</c>.</summary>
    [JsonPropertyName("agents")]
    public string? Agents { get; set; }

    /// <summary>Live agents that are ready.</summary>
    [JsonPropertyName("readyAgents")]
    public int? ReadyAgents { get; set; }

    /// <summary>Where clients reach the endpoint, if the controller was told how URLs are made.</summary>
    [JsonPropertyName("url")]
    public string? Url { get; set; }

    /// <summary>The release that serves it. Other releases leave the resource alone.</summary>
    [JsonPropertyName("release")]
    public string? Release { get; set; }

    /// <summary>Remote: the port that the servers open for it. It repeats the Service's <c>targetPort</c>.</summary>
    [JsonPropertyName("targetPort")]
    public int? TargetPort { get; set; }

    /// <summary>Remote: the Service's name and port.</summary>
    [JsonPropertyName("address")]
    public string? Address { get; set; }

    /// <summary>Remote: when the first of the connected agents' tokens expires.</summary>
    [JsonPropertyName("tokenExpires")]
    public DateTimeOffset? TokenExpires { get; set; }
}

/// <summary>Records since when a PicoEndpoint has named an ID, whether or not it owns that ID.</summary>
/// <param name="EndpointId">The ID in the spec when the record was written.</param>
/// <param name="Since">The time, in whole seconds like a creation timestamp.</param>
internal sealed record ClaimRecord(string EndpointId, DateTimeOffset Since);
