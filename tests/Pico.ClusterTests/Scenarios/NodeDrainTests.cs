using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Load;

namespace Pico.ClusterTests.Scenarios;

/// <summary>A machine is drained, and comes back.</summary>
[Collection(nameof(Alone))]
[Trait("Needs", "ThreeNodes")]
public sealed class NodeDrainTests(PicoRelease pico)
{
    private const int RequestsPerSecond = 20;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Node_OfAServicesAgent_IsDrainedWithoutAFailedRequest_AndTheNextRollSpreadsTheServers()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        var kubectl = scene.Kubectl;
        var nodes = (await kubectl.ListAsync(scene.Name, "nodes")).Select(node => $"{node["metadata"]!["name"]}").ToArray();
        if (nodes.Length < 3)
            throw Tool.Lacking("The cluster has fewer than three nodes.");
        await using var client = await LoadClient.StartAsync(scene, PicoRelease.Namespace);
        await scene.ApplyAsync(string.Join(
            "\n---\n",
            Manifests.Service("web", "") + $"\n      nodeName: {client.Node}",
            "kind: Service\napiVersion: v1\nmetadata: {name: web}\nspec: {selector: {app: web}, ports: [{port: 8080}]}",
            Manifests.ServiceEndpoint("web", scene.Endpoint("web"), "web", "8080")));
        await kubectl.UntilAsync("both agents are ready", scene.Name, "pep/web", Patience, pep => (string?)pep["status"]?["agents"] == "2/2");
        await kubectl.UntilAsync("one of them may go", scene.Name, "pdb/pico-agent-web", Patience, budget =>
            (int?)budget["status"]?["disruptionsAllowed"] == 1);
        var drained = (await kubectl.ListAsync(scene.Name, "pods -l pico.dev/agent=gateway")).Select(NodeOf).First(node => node != client.Node);
        await using var load = await client.BeginAsync(scene.Endpoint("web"), RequestsPerSecond);

        try
        {
            await kubectl.RunAsync("drain", drained, "--ignore-daemonsets", "--delete-emptydir-data", "--force", "--timeout=3m");
        }
        finally
        {
            await kubectl.RunAsync("uncordon", drained);
        }

        await load.EndWithoutFailureAsync();

        // The scheduler now prefers the empty machine. No node has a zone label.
        foreach (var node in nodes.Where(node => node != drained))
        {
            await scene.ApplyAsync($$$"""
                kind: Pod
                apiVersion: v1
                metadata: {name: on-{{{node}}} }
                spec: {nodeName: {{{node}}}, containers: [{name: heavy, image: {{{Images.Service}}}, resources: {requests: {cpu: 500m, memory: 4Gi} } }]}
                """);
        }

        await kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", PicoRelease.Namespace);
        await pico.UntilServersAsync(3);
        await pico.UntilLedAsync();
        Assert.Equal(3, (await kubectl.ListAsync(PicoRelease.Namespace, PicoRelease.ServerPods)).Select(NodeOf).Distinct().Count());
    }

    private static string NodeOf(JsonNode pod) => $"{pod["spec"]!["nodeName"]}";
}
