using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.Model;
using Pico.Model.WorkloadClusters;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Compatibility;

/// <summary>Today's controller and servers take over the objects that each release has left in a real API server.</summary>
public sealed class StoredResourcesTests
{
    private const string Files = "/api/v1/namespaces/shop/configmaps/pico-agent-endpoints";
    private const string Agents = "/apis/apps/v1/namespaces/shop/deployments/pico-agent-search";

    public static TheoryData<int> Formats { get; } = [.. StoredData.FormatsFrom(1)];

    public static TheoryData<int> WithWorkloadClusters { get; } = [.. StoredData.FormatsFrom(10)];

    public static TheoryData<int> WithIds { get; } = [.. StoredData.FormatsFrom(13)];

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Formats))]
    public async Task Controller_KeepsEveryObject_EachIdsOwner_EachPort_AndEverySetting(int format)
    {
        var stored = Read(format);
        await using var scene = new RemoteScene { WorkloadClusters = [.. ReportsOfWorkloadClusters(stored.Values)] };
        await scene.StartAsync();
        foreach (var (path, item) in stored)
            scene.Api.Put(path, WithoutMessages(item));

        await using var leader = new RunningLeader(
            scene.Api, new() { GossipKeySecret = "pico-gossip", Remote = { ServerLabels = ["app=pico"], NetworkPolicy = "pico-server" } });

        await scene.Api.WaitAsync(api => stored.Keys.All(path => IsJudgedAgain(api.Get(path))), "every status is written again");
        await scene.Api.WaitAsync(api => api.Get(Files)!["data"]!.AsObject().Count == 1, "one endpoints file is left");
        await scene.Api.WaitAsync(api => FindEndpoints(api.Get(Agents)!) is not null, "the agents get their endpoint from a variable");
        foreach (var (path, before) in stored)
            AssertIsKept(before, scene.Api.Get(path));
        var files = stored[Files]["data"]!;
        Assert.Equal($"{files["endpoints-with-settings.yaml"] ?? files["endpoints.yaml"]}", $"{scene.Api.Get(Files)!["data"]!["endpoints.yaml"]}");
        Assert.All(SettingsOfSearch(format), setting => Assert.Contains(setting, FindEndpoints(scene.Api.Get(Agents)!), StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(WithWorkloadClusters))]
    public void WorkloadCluster_HasItsKeysRulesAndItems(int format)
    {
        var stored = Read(format)["/apis/pico.dev/v1alpha1/namespaces/pico/picoworkloadclusters/edge"];

        var spec = WorkloadClusterSpec.Read(JsonSerializer.SerializeToElement(stored["spec"]));

        Assert.Empty(spec.Problems);
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(StoredData.Read(format, "pico.jwks")), JsonNode.Parse(spec.Jwks)));
        Assert.Equal(["catalog"], spec.Namespaces["shop"]);
        Assert.Equal(format >= 11 ? ["edge-web jobs/sync"] : [], spec.Endpoints.Select(item => $"{item.IdIn("edge")} {string.Join(',', item.Clients)}"));
    }

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(WithIds))]
    public async Task Server_GivesEachRecordedId_OnlyToItsNamespaces_AndKeepsTheEntries(int format)
    {
        await using var scene = new RegistryScene();
        scene.Api.Put(RegistryScene.Path, Read(format)[RegistryScene.Path]);
        var server = await scene.StartAsync();
        var (shop, other) = (await scene.ConnectAsync(server, "shop"), await scene.ConnectAsync(server, "other"));
        var stranger = await scene.ConnectAsync(server, "stranger");

        // The first new ID is answered once the server has read the ConfigMap.
        await Eventually.TrueAsync(async () => await stranger.RegisterAsync("new") is null);

        Assert.EndsWith("belongs to namespace shop", await other.RegisterAsync("catalog"), StringComparison.Ordinal);
        Assert.Contains("belongs to namespace", await stranger.RegisterAsync("shared"), StringComparison.Ordinal);
        Assert.Null(await shop.RegisterAsync("catalog"));
        Assert.Null(await shop.RegisterAsync("shared"));
        Assert.Null(await other.RegisterAsync("shared"));
        Assert.Equal("catalog=shop new=stranger orders=shop shared=shop,other", scene.Entries);
    }

    // The objects, by their paths in the API.
    private static Dictionary<string, JsonObject> Read(int format) => File.ReadLines(StoredData.PathOf(format, "resources.jsonl"))
        .Select(line => JsonNode.Parse(line)!.AsObject())
        .ToDictionary(item =>
        {
            var root = (string?)item["apiVersion"] == "v1" ? "api" : "apis";
            var plural = (string?)item["kind"] == "NetworkPolicy" ? "networkpolicies" : $"{item["kind"]}s".ToLowerInvariant();
            return $"/{root}/{item["apiVersion"]}/namespaces/{item["metadata"]!["namespace"]}/{plural}/{item["metadata"]!["name"]}";
        });

    // The controller leaves a workload cluster's status alone until the servers report that they have read the resource.
    private static IEnumerable<WorkloadClusterReport> ReportsOfWorkloadClusters(IEnumerable<JsonObject> items) =>
        from item in items
        where (string?)item["kind"] == "PicoWorkloadCluster"
        let metadata = item["metadata"]!
        select new WorkloadClusterReport(new($"{metadata["name"]}", IsResource: true) { Uid = $"{metadata["uid"]}", Generation = (long)metadata["generation"]! });

    // The messages are only for people. Their return shows that today's controller has judged the resource.
    private static JsonObject WithoutMessages(JsonObject item)
    {
        var copy = item.DeepClone().AsObject();
        foreach (var condition in ConditionsOf(copy))
            condition["message"] = "";
        return copy;
    }

    private static bool IsJudgedAgain(JsonNode? item) => ConditionsOf(item).All(condition => $"{condition["message"]}".Length > 0);

    private static IEnumerable<JsonNode> ConditionsOf(JsonNode? item) => item?["status"]?["conditions"]?.AsArray().OfType<JsonNode>() ?? [];

    private static string? FindEndpoints(JsonNode deployment) => (string?)deployment["spec"]!["template"]!["spec"]!["containers"]![0]!["env"]!.AsArray()
        .FirstOrDefault(variable => (string?)variable!["name"] == "PICO_ENDPOINTS")?["value"];

    private static IEnumerable<string> SettingsOfSearch(int format)
    {
        (int Since, string Text)[] settings =
        [
            (1, "search/https://search.shop.svc:8443"), (1, "server-name=search.example.com"), (2, "host=shop.example.com"), (2, "access=192.0.2.0%2F24"),
            (8, "forwarded=address"), (12, "ca=%2Fetc%2Fpico%2Fservice-ca%2Fca.crt"),
        ];
        return settings.Where(setting => setting.Since <= format).Select(setting => setting.Text);
    }

    private static void AssertIsKept(JsonNode before, JsonNode? after)
    {
        Assert.True(after is not null, $"{before["kind"]} {before["metadata"]!["name"]} is gone.");
        string[] paths = (string?)before["kind"] switch
        {
            "PicoEndpoint" => ["spec", "status.claim", "status.release", "status.targetPort", "status.address"],
            "PicoCustomer" or "PicoWorkloadCluster" => ["spec", "status.release", "status.heldIds"],
            "Service" => ["spec.ports", "spec.selector", "spec.clusterIP"],
            "NetworkPolicy" => ["spec.ingress"],
            "Deployment" or "PodDisruptionBudget" => ["spec.selector"],
            "Secret" => ["data"],
            "ConfigMap" when (string?)before["metadata"]!["name"] == "pico-ids" => ["data"],
            _ => [],
        };
        foreach (var path in paths.Append("metadata.uid").Where(path => Find(before, path) is not null))
            Assert.True(JsonNode.DeepEquals(Find(before, path), Find(after, path)), $"{path} has changed from {before} to {after}");
        if (AcceptanceOf(before) is { } reason)
            Assert.Equal(reason, AcceptanceOf(after));

        static JsonNode? Find(JsonNode item, string path) => path.Split('.').Aggregate((JsonNode?)item, (node, name) => node?[name]);

        static string? AcceptanceOf(JsonNode item) => (string?)ConditionsOf(item).FirstOrDefault(c => (string?)c["type"] == "Accepted")?["reason"];
    }
}
