using System.Text.Json.Serialization;
using k8s.Models;

namespace Pico.Kubernetes.Resources;

/// <summary>A workload cluster's status. Only the controller writes it. It lists no agents, because they change with every rolling update.</summary>
internal sealed class PicoWorkloadClusterStatus
{
    /// <summary>The type of the condition that says whether an agent is connected.</summary>
    public const string Connected = "Connected";

    /// <summary>The type of the condition that exists only while the servers have a warning.</summary>
    public const string Warning = "Warning";

    /// <summary>The reason until the first agent connects.</summary>
    public const string NeverConnected = "NeverConnected";

    /// <summary>The reason after the last agent has left.</summary>
    public const string NotConnected = "NotConnected";

    /// <summary>The reason while the cluster is suspended.</summary>
    public const string Suspended = "Suspended";

    /// <summary>The generation that this status describes.</summary>
    public long? ObservedGeneration { get; set; }

    /// <summary>The Helm release that serves the cluster. Other releases ignore the resource.</summary>
    public string? Release { get; set; }

    /// <summary>The conditions Accepted, Connected and Ready, plus Warning while a warning applies.</summary>
    public IList<V1Condition>? Conditions { get; set; }

    /// <summary>The Connected condition. Its transition time is the cluster's <c>Since</c>, which outlives servers and controllers.</summary>
    [JsonIgnore]
    public V1Condition? Connection => Find(Connected);

    /// <summary>Returns the condition of this type, or null.</summary>
    public V1Condition? Find(string type) => Conditions?.FirstOrDefault(condition => condition.Type == type);
}
