using System.Net;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Pods that serve endpoints by PicoEndpoints.</summary>
public sealed class SidecarTests(PicoRelease pico)
{
    // Shorter than the minute after which a kubelet refreshes a pod's files by itself.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(40);

    [Fact]
    public async Task PicoEndpoint_AppliedChangedAndDeletedWhilePodsRun_HoldsWithoutARestart()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.DeployAsync(Manifests.Service("orders", "pico.dev/inject: \"true\""), "orders");
        var before = await PodsAsync(scene);
        var (id, other) = (scene.Endpoint("orders"), scene.Endpoint("other"));

        await scene.ChangeAsync("applied", Manifests.Endpoint("orders", id, "orders"), () => scene.UntilAllServeAsync(id, Patience));
        await scene.Kubectl.UntilAsync("it is ready", scene.Name, "pep/orders", Patience, pep => Conditions.IsTrue(pep, "Ready"));

        await scene.ChangeAsync("another port", Manifests.Endpoint("orders", id, "orders", 8081),
            () => scene.UntilAllAnswerAsync(id, Patience, (status, body) => status == HttpStatusCode.OK && body.Contains(":8081 ", StringComparison.Ordinal)));

        await scene.ChangeAsync("another ID", Manifests.Endpoint("orders", other, "orders", 8081), () => scene.UntilAllServeAsync(other, Patience));
        await scene.UntilNoneServesAsync(id, Patience);

        var start = TimeProvider.System.GetTimestamp();
        await scene.Kubectl.RunAsync("delete", "pep/orders", "--namespace", scene.Name);
        await scene.UntilNoneServesAsync(other, Patience);
        TestNamespace.Report("deleted", start);

        Assert.Equal(before, await PodsAsync(scene));
    }

    [Fact]
    public async Task Pod_RelabelledInAndOutOfASelector_ServesAndLeaves()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.DeployAsync(Manifests.Service("web", "pico.dev/inject: \"true\""), "web");
        var id = scene.Endpoint("web");
        await scene.ApplyAsync(Manifests.Endpoint("web", id, "web").Replace("app: web", "track: stable", StringComparison.Ordinal));
        await scene.Kubectl.UntilAsync("nobody is selected", scene.Name, "pep/web", Patience, pep => Conditions.IsFalse(pep, "Ready", "NoAgents"));

        var start = TimeProvider.System.GetTimestamp();
        await scene.Kubectl.RunAsync("label", "pods", "--selector=app=web", "track=stable", "--namespace", scene.Name);
        await scene.UntilAllServeAsync(id, Patience);
        TestNamespace.Report("labelled", start);

        start = TimeProvider.System.GetTimestamp();
        await scene.Kubectl.RunAsync("label", "pods", "--selector=app=web", "track-", "--namespace", scene.Name);
        await scene.UntilNoneServesAsync(id, Patience);
        TestNamespace.Report("unlabelled", start);
    }

    // Name, UID and restarts of every container.
    private static async Task<IReadOnlyList<string>> PodsAsync(TestNamespace scene) =>
        [.. (await scene.Kubectl.ListAsync(scene.Name, "pods")).Select(pod =>
            $"{pod["metadata"]!["name"]} {pod["metadata"]!["uid"]} {string.Join(',', pod["status"]!["containerStatuses"]!.AsArray().Select(c => c!["restartCount"]!))}")];
}
