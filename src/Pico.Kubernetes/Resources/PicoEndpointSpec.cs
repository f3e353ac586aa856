using System.Text.Json;
using System.Text.Json.Serialization;
using k8s.Models;

namespace Pico.Kubernetes.Resources;

/// <summary>The wish. What is allowed stands in the schema, and in <see cref="PicoEndpointRules"/>.</summary>
internal sealed class PicoEndpointSpec
{
    /// <summary>The endpoint ID, a DNS label in lower case.</summary>
    [JsonPropertyName("endpointId")]
    public string? EndpointId { get; set; }

    /// <summary>Why <see cref="ClusterName"/> could not resolve <see cref="EndpointId"/>; null if it could, or was not asked.</summary>
    [JsonIgnore]
    public string? IdProblem { get; set; }

    /// <summary>The ID as the manifest has it, if that begins with <see cref="ClusterName.Placeholder"/>; otherwise null.</summary>
    [JsonIgnore]
    public string? IdTemplate { get; set; }

    /// <summary>Why <see cref="EndpointId"/> is the one that the agents got earlier, and not derived from the cluster's name; null if it is not.</summary>
    [JsonIgnore]
    public string? IdKeptBecause { get; set; }

    /// <summary>Why this release cannot honor <c>access.clients</c>; null if it can, or was not asked.</summary>
    [JsonIgnore]
    public string? ClientsProblem { get; set; }

    /// <summary>True if <c>access</c> has the key <c>clients</c>, valid or not.</summary>
    [JsonIgnore]
    public bool HasClients => Core.Endpoints.PolicyFields.HasClients(Setting("access"));

    /// <summary>HTTP (the default), H2C, HTTPS, H2 or TCP.</summary>
    [JsonPropertyName("protocol")]
    public string? Protocol { get; set; }

    /// <summary>Pods of the namespace that have the agent beside them. With <see cref="Port"/>.</summary>
    [JsonPropertyName("selector")]
    public V1LabelSelector? Selector { get; set; }

    /// <summary>The port that the selected pods listen on, 1 to 65,535.</summary>
    [JsonPropertyName("port")]
    public int? Port { get; set; }

    /// <summary>A Service of the namespace, instead of <see cref="Selector"/>.</summary>
    [JsonPropertyName("serviceRef")]
    public ServiceReference? ServiceRef { get; set; }

    /// <summary>If set, agents outside the cluster serve the endpoint. Only in the release's own namespace.</summary>
    [JsonPropertyName("remote")]
    public RemoteAgents? Remote { get; set; }

    /// <summary>With <see cref="Remote"/>: the Service that leads to the endpoint.</summary>
    [JsonPropertyName("service")]
    public RemoteService? Service { get; set; }

    /// <summary>With HTTPS: how the service's certificate is checked.</summary>
    [JsonPropertyName("tls")]
    public EndpointTls? Tls { get; set; }

    /// <summary>If set, the agent checks the service and withdraws the endpoint while it is unhealthy.</summary>
    [JsonPropertyName("healthCheck")]
    public EndpointHealthCheck? HealthCheck { get; set; }

    /// <summary>True if the agent speaks TLS to the service.</summary>
    [JsonIgnore]
    public bool UsesTls => Protocol is "HTTPS" or "H2";

    /// <summary>The object with the CA of the Service's certificate; null if the agents trust the public CAs.</summary>
    [JsonIgnore]
    public CaCertificateReference? ServiceCa => Tls?.CaCertificateRefs is [var reference] ? reference : null;

    /// <summary>With <see cref="ServiceRef"/>: how many agents run, 1 to 16. Default 2.</summary>
    [JsonPropertyName("replicas")]
    public int? Replicas { get; set; }

    /// <summary>With <see cref="ServiceRef"/>: the upstream port of another Pico, <c>ws://</c> or <c>wss://</c>.</summary>
    [JsonPropertyName("server")]
    public string? Server { get; set; }

    /// <summary>With <see cref="ServiceRef"/>: a Secret whose key <c>pico-token</c> is the credential, instead of the ServiceAccount's token.</summary>
    [JsonPropertyName("tokenSecretRef")]
    public SecretReference? TokenSecretRef { get; set; }

    /// <summary>
    /// The other fields, as they were written: a class would drop a mistyped key, and with it a restriction. <see cref="Core.Endpoints.PolicyFields"/>
    /// reads them.
    /// </summary>
    [JsonExtensionData]
    public Dictionary<string, JsonElement>? Settings { get; set; }

    /// <summary>One of <see cref="Settings"/>; null if it is not given.</summary>
    public JsonElement? Setting(string field) =>
        Settings?.GetValueOrDefault(field) is { ValueKind: not (JsonValueKind.Undefined or JsonValueKind.Null) } value ? value : null;
}

/// <summary>Marks an endpoint that agents outside the cluster serve. It has no fields.</summary>
internal sealed class RemoteAgents;

/// <summary>The Service that the controller creates for a remote endpoint, under the resource's name.</summary>
internal sealed class RemoteService
{
    /// <summary>The port that clients connect to.</summary>
    [JsonPropertyName("port")]
    public int? Port { get; set; }

    /// <summary>Who may connect. Default: everybody.</summary>
    [JsonPropertyName("from")]
    public IList<V1NetworkPolicyPeer>? From { get; set; }
}

/// <summary>A Service's port, by number or by name.</summary>
internal sealed class ServiceReference
{
    [JsonPropertyName("name")]
    public string? Name { get; set; }

    [JsonPropertyName("port")]
    public IntOrString? Port { get; set; }
}

/// <summary>How a TLS service is checked.</summary>
internal sealed class EndpointTls
{
    [JsonPropertyName("serverName")]
    public string? ServerName { get; set; }

    [JsonPropertyName("insecureSkipVerify")]
    public bool? InsecureSkipVerify { get; set; }

    /// <summary>With a <c>serviceRef</c>: the one object whose <c>ca.crt</c> the agents trust instead of the public CAs.</summary>
    [JsonPropertyName("caCertificateRefs")]
    public IList<CaCertificateReference>? CaCertificateRefs { get; set; }
}

/// <summary>A ConfigMap or Secret of the same namespace, in the shape of Gateway API's BackendTLSPolicy.</summary>
internal sealed class CaCertificateReference
{
    /// <summary>The API group, which is empty for both kinds.</summary>
    [JsonPropertyName("group")]
    public string? Group { get; set; }

    /// <summary>ConfigMap or Secret.</summary>
    [JsonPropertyName("kind")]
    public string? Kind { get; set; }

    [JsonPropertyName("name")]
    public string? Name { get; set; }
}

/// <summary>How a service is found to be well. Without a path, a connect is enough. Intervals are durations such as <c>10s</c>.</summary>
internal sealed class EndpointHealthCheck
{
    [JsonPropertyName("path")]
    public string? Path { get; set; }

    [JsonPropertyName("interval")]
    public string? Interval { get; set; }

    [JsonPropertyName("timeout")]
    public string? Timeout { get; set; }

    [JsonPropertyName("healthyThreshold")]
    public int? HealthyThreshold { get; set; }

    [JsonPropertyName("unhealthyThreshold")]
    public int? UnhealthyThreshold { get; set; }
}

/// <summary>A Secret of the same namespace.</summary>
internal sealed class SecretReference
{
    [JsonPropertyName("name")]
    public string? Name { get; set; }
}
