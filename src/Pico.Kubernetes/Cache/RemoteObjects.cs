using System.Text.Json.Nodes;
using k8s.Models;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;

namespace Pico.Kubernetes.Cache;

/// <summary>Builds the Service and the NetworkPolicy of a remote endpoint, and compares them with those in the cluster.</summary>
internal sealed class RemoteObjects(RemoteOptions options, string release)
{
    /// <summary>A policy's name is this and the resource's name.</summary>
    public const string PolicyPrefix = "pico-remote-";

    private readonly Dictionary<string, string> _selector = options.ServerLabels.Prepend($"{PicoNames.ServicePorts}=true")
        .Select(label => label.Split('=', 2)).DistinctBy(pair => pair[0]).ToDictionary(pair => pair[0], pair => pair[1]);

    /// <summary>The UID of the PicoEndpoint that a Service was made for; null for any other Service, also for a copy under another name.</summary>
    public static string? OwnerOf(V1ObjectMeta service) =>
        service.OwnerReferences?.FirstOrDefault(o => o.Kind == ResourceTypes.PicoEndpoints.Kind && o.Name == service.Name)?.Uid;

    /// <summary>
    /// True if a controller made the Service and it has lost its owner, as in a restored backup. Before version 0.4.0 a Service did not say
    /// what it was made for, so a copy of such a one counts too.
    /// </summary>
    public static bool IsOrphan(V1ObjectMeta service) => service.OwnerReferences is not { Count: > 0 }
        && service.Labels?.ContainsKey(PicoNames.EndpointUid) == true && (MadeFor(service) ?? service.Name) == service.Name;

    /// <summary>The name of the PicoEndpoint that the object, or its original, was made for; null if it does not say.</summary>
    public static string? MadeFor(V1ObjectMeta item) => item.Labels is { } labels && labels.TryGetValue(PicoNames.MadeFor, out var name) ? name : null;

    /// <summary>True if both policies admit the same clients to the same port.</summary>
    public static bool HaveSameRules(V1NetworkPolicy existing, V1NetworkPolicy wanted) => JsonNode.DeepEquals(Json(existing.Spec), Json(wanted.Spec));

    /// <summary>True if a controller made this NetworkPolicy; false for a copy under another name.</summary>
    public static bool IsManagedPolicy(V1ObjectMeta policy) => Release.MarkOf(policy).Length > 0
        && (MadeFor(policy) is { } name ? policy.Name == PolicyPrefix + name : policy.Name.StartsWith(PolicyPrefix, StringComparison.Ordinal));

    /// <summary>The merge patch that corrects a Service; null if it is right. Its type, annotations and further labels stay the user's.</summary>
    public static JsonObject? Patch(V1Service existing, V1Service wanted)
    {
        var (have, want) = (Json(existing.Spec), Json(wanted.Spec));
        if (existing.Spec.Ports is [{ NodePort: { } nodePort }, ..])
            want["ports"]![0]!["nodePort"] = nodePort;
        // Only the fields that the controller sets are compared. The API server adds or drops the second address when ipFamilyPolicy changes.
        var managed = new JsonObject(want.Select(field => KeyValuePair.Create(field.Key, have[field.Key]?.DeepClone())));
        return Patch(existing.Metadata, wanted.Metadata, managed, want);
    }

    /// <summary>The merge patch after which a Service selects no server; null if it selects none already. Without any selector it would keep its addresses.</summary>
    public static JsonObject? Disconnection(V1Service service) => service.Spec.Selector?.Contains(new(PicoNames.ServicePorts, "false")) == true ? null : new()
    {
        ["metadata"] = new JsonObject { ["resourceVersion"] = service.Metadata.ResourceVersion },
        ["spec"] = new JsonObject { ["selector"] = new JsonObject { [PicoNames.ServicePorts] = "false" } },
    };

    /// <summary>The merge patch that corrects a NetworkPolicy; null if it is right.</summary>
    public static JsonObject? Patch(V1NetworkPolicy existing, V1NetworkPolicy wanted) => Patch(existing.Metadata, wanted.Metadata, Json(existing.Spec), Json(wanted.Spec));

    /// <summary>The merge patch that corrects the PicoEndpoint of a customer's entry; null if it is right.</summary>
    public static JsonObject? Patch(PicoEndpoint existing, PicoEndpoint wanted) =>
        Patch(existing.Metadata, wanted.Metadata, Json(existing.Spec), Json(wanted.Spec));

    /// <summary>The merge patch that replaces a resource's status; null if it is right.</summary>
    public static JsonObject? StatusPatch(V1ObjectMeta resource, object existing, object wanted)
    {
        var (have, want) = (Json(existing), Json(wanted));
        if (JsonNode.DeepEquals(have, want))
            return null;
        RemoveSurplus(have, want);
        // The new status derives from the cached status, so resourceVersion makes the patch fail if the cache is stale.
        return new() { ["metadata"] = new JsonObject { ["resourceVersion"] = resource.ResourceVersion }, ["status"] = want };
    }

    /// <summary>The Service that leads to <paramref name="port"/> of the servers.</summary>
    public V1Service Service(PicoEndpoint endpoint, int port)
    {
        // Clients of an HTTPS service speak plain HTTP: the agent adds the TLS. Meshes that do not know an appProtocol go by the port's name.
        var (name, appProtocol) = endpoint.Spec.Protocol switch
        {
            "TCP" => ("tcp", "tcp"),
            "H2C" or "H2" => ("http2", "kubernetes.io/h2c"),
            _ => ("http", "http"),
        };
        return new()
        {
            ApiVersion = ResourceTypes.Services.ApiVersion,
            Kind = ResourceTypes.Services.Kind,
            Metadata = Metadata(endpoint, endpoint.Key.Name, ResourceTypes.PicoEndpoints.AsOwner(endpoint.Metadata)),
            Spec = new()
            {
                Selector = _selector,
                IpFamilyPolicy = options.IpFamilyPolicy.Length > 0 ? options.IpFamilyPolicy : null,
                Ports = [new() { Name = name, AppProtocol = appProtocol, Protocol = "TCP", Port = endpoint.Spec.Service!.Port!.Value, TargetPort = port }],
            },
        };
    }

    /// <summary>Whom the endpoint's policy admits; null for everybody.</summary>
    public IList<V1NetworkPolicyPeer>? PeersOf(PicoEndpoint endpoint) =>
        endpoint.Spec.Service!.From ?? (options.DefaultFrom.Count > 0 ? [.. options.DefaultFrom] : null);

    /// <summary>
    /// The policy that admits clients to <paramref name="port"/>. Left alone, it would close all other ports of the servers. So its owner is
    /// <paramref name="servers"/>, and Kubernetes deletes it with that policy even if no controller runs.
    /// </summary>
    public V1NetworkPolicy Policy(PicoEndpoint endpoint, int port, V1NetworkPolicy servers) => new()
    {
        ApiVersion = ResourceTypes.NetworkPolicies.ApiVersion,
        Kind = ResourceTypes.NetworkPolicies.Kind,
        Metadata = Metadata(endpoint, PolicyPrefix + endpoint.Key.Name, ResourceTypes.NetworkPolicies.AsOwner(servers.Metadata)),
        Spec = new()
        {
            PodSelector = new() { MatchLabels = _selector },
            PolicyTypes = ["Ingress"],
            Ingress =
            [
                new() { Ports = [new() { Protocol = "TCP", Port = port }], FromProperty = PeersOf(endpoint)?.Select(NetworkPeers.ClearHostBits).ToList() },
            ],
        },
    };

    private static JsonObject? Patch(V1ObjectMeta existing, V1ObjectMeta wanted, JsonObject have, JsonObject want)
    {
        if (JsonNode.DeepEquals(have, want) && existing.Labels is { } labels && wanted.Labels.All(labels.Contains)
            && existing.OwnerReferences?.Any(o => o.Uid == wanted.OwnerReferences[0].Uid) == true)
        {
            return null;
        }

        RemoveSurplus(have, want);
        var metadata = Json(wanted);
        // The cache may lag, and the name may be somebody else's by now.
        metadata["resourceVersion"] = existing.ResourceVersion;
        return new() { ["metadata"] = metadata, ["spec"] = want };
    }

    /// <summary>Makes <paramref name="want"/> a merge patch for <paramref name="have"/>: null removes a field (RFC 7396).</summary>
    public static void RemoveSurplus(JsonObject have, JsonObject want)
    {
        foreach (var (key, value) in have)
        {
            if (!want.TryAdd(key, null) && value is JsonObject inner && want[key] is JsonObject wanted)
                RemoveSurplus(inner, wanted);
        }
    }

    /// <summary>A part of an object without its empty lists, so that two can be compared.</summary>
    public static JsonObject Json(object part)
    {
        var json = JsonNode.Parse(KubeJson.Serialize(part))!.AsObject();
        RemoveEmpty(json);
        return json;
    }

    // The API server drops empty lists and maps, so an object with one would never be as wanted. An empty selector stays: it selects everything.
    private static void RemoveEmpty(JsonNode? node)
    {
        foreach (var item in node as JsonArray ?? [])
            RemoveEmpty(item);
        if (node is not JsonObject members)
            return;
        foreach (var (key, value) in members.ToArray())
        {
            if (value is JsonArray { Count: 0 } || (key == "matchLabels" && value is JsonObject { Count: 0 }))
                members.Remove(key);
            else
                RemoveEmpty(value);
        }
    }

    private V1ObjectMeta Metadata(PicoEndpoint endpoint, string name, V1OwnerReference owner) => new()
    {
        Name = name,
        NamespaceProperty = endpoint.Key.Namespace,
        Labels = new Dictionary<string, string>(PicoNames.MadeBy(release))
        {
            [PicoNames.EndpointUid] = endpoint.Metadata.Uid,
            [PicoNames.MadeFor] = endpoint.Key.Name,
        },
        OwnerReferences = [owner],
    };
}
