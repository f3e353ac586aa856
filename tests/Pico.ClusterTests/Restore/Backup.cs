using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Restore;

/// <summary>A namespace as a backup tool saves it, but without the users' pods. Of the chart's objects it has the gossip key and the IDs.</summary>
internal sealed class Backup(TestNamespace scene, JsonNode[] objects)
{
    /// <summary>Kubernetes' own kinds. Pods and ReplicaSets come before their Deployments.</summary>
    public static readonly string[] BuiltIn =
        ["Secret", "ConfigMap", "ServiceAccount", "Pod", "ReplicaSet", "Service", "Deployment", "NetworkPolicy", "PodDisruptionBudget"];

    /// <summary>Pico's own kinds.</summary>
    public static readonly string[] Resources = ["PicoCustomer", "PicoEndpoint", "PicoWorkloadCluster"];

    private const string Kinds = "secrets,configmaps,serviceaccounts,pods,replicasets,services,deployments,networkpolicies,pdb,pico";

    /// <summary>Saves the namespace.</summary>
    public static async Task<Backup> TakeAsync(TestNamespace scene)
    {
        var list = JsonNode.Parse(await scene.Kubectl.RunAsync("get", Kinds, "--namespace", scene.Name, "--selector", "owner!=helm", "--output", "json"))!;
        return new(scene, [.. list["items"]!.AsArray().Select(item => item!).Where(IsSaved)]);
    }

    /// <summary>One saved object.</summary>
    public JsonNode Find(string kind, string name) => objects.Single(item => (string?)item["kind"] == kind && (string?)item["metadata"]!["name"] == name);

    /// <summary>Creates the objects of these kinds, in that order. Like a backup tool, it leaves an object alone that exists already.</summary>
    public async Task RestoreAsync(IEnumerable<string> kinds, bool keepsOwners = false)
    {
        var items = kinds.SelectMany(kind => objects.Where(item => (string?)item["kind"] == kind)).Select(item => Fresh(item, keepsOwners));
        var result = await scene.Kubectl.TryCreateAsync(scene.Name, string.Join('\n', items.Select(item => item.ToJsonString())));
        var errors = result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => !line.StartsWith("Warning", StringComparison.Ordinal));
        Assert.True(errors.All(line => line.Contains("(AlreadyExists)", StringComparison.Ordinal)), result.Error);
    }

    /// <summary>A copy of an object without what the cluster has given it.</summary>
    public static JsonObject Fresh(JsonNode saved, bool keepsOwners = false)
    {
        var item = saved.DeepClone().AsObject();
        item.Remove("status");
        foreach (var field in (string[])["uid", "resourceVersion", "managedFields", .. keepsOwners ? (string[])[] : ["ownerReferences"]])
            item["metadata"]!.AsObject().Remove(field);
        // Kubernetes 1.34 adds to a pod's topologySpreadConstraints, and refuses the result in a new pod. Older versions restore such a pod.
        foreach (var field in (string[])["clusterIP", "clusterIPs", "nodeName", "topologySpreadConstraints"])
            item["spec"]?.AsObject().Remove(field);
        return item;
    }

    private static bool IsSaved(JsonNode item)
    {
        var manager = (string?)item["metadata"]!["labels"]?["app.kubernetes.io/managed-by"];
        return ((string?)item["kind"], (string?)item["metadata"]!["name"]) switch
        {
            ("Pod" or "ReplicaSet", _) => manager == "pico-controller",
            ("Secret", "pico-gossip") or ("ConfigMap", "pico-ids") => true,
            _ => manager != "Helm",
        };
    }
}
