using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>A kubelet hangs, and its containers go on.</summary>
[Collection(nameof(Alone))]
[Trait(IPFamily.Trait, IPFamily.IPv6)]
public sealed class HungNodeTests(PicoRelease pico)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Pod_DeletedByForce_GetsNoMoreRequests()
    {
        var tool = NodeTool.Require();
        await using var scene = await pico.CreateNamespaceAsync();
        var id = scene.Endpoint("web");
        var annotation = $"pico.dev/endpoints: {id}/8080, pico.dev/connections: '3'";
        await scene.ApplyAsync($$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: deleted, annotations: { {{annotation}} } }
            spec: {containers: [{name: service, image: "{{Images.Service}}"}]}
            """);
        await scene.UntilAllServeAsync(id, 2 * Patience);
        var node = $"{(await scene.Kubectl.FindAsync(scene.Name, "pod/deleted"))!["spec"]!["nodeName"]}";
        await scene.DeployAsync(Manifests.Service("replacement", annotation, notOn: node), "replacement");
        // A port-forward would depend on the kubelet.
        var servers = (await scene.Kubectl.ListAsync(PicoRelease.Namespace, PicoRelease.ServerPods)).Where(PicoRelease.IsReady)
            .Select(pod => new UriBuilder("http", $"{pod["status"]!["podIP"]}", 8000).Uri).ToArray();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", id } } };
        await Eventually.TrueAsync("both pods answer", Patience, async token => (await AskAllAsync(token)).Distinct().Count() == 2);

        await tool.FreezeAsync(node);
        try
        {
            var start = TimeProvider.System.GetTimestamp();
            await scene.Kubectl.RunAsync("delete", "pod/deleted", "--force", "--namespace", scene.Name);

            await Eventually.TrueAsync("only the replacement answers", Patience / 2, async token =>
                (await AskAllAsync(token)).All(answer => answer.StartsWith("replacement-", StringComparison.Ordinal)));
            TestNamespace.Report("only the replacement answers", start);
        }
        finally
        {
            await tool.RestoreAsync(node);
        }

        Task<string[]> AskAllAsync(CancellationToken cancellationToken) =>
            Task.WhenAll(servers.SelectMany(server => Enumerable.Repeat(server, 10)).Select(server => http.GetStringAsync(server, cancellationToken)));
    }
}
