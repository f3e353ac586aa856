using System.Text.Json.Nodes;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Load;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Two releases that both watch all namespaces.</summary>
[Collection(nameof(Alone))]
public sealed class TwoReleasesTests(PicoRelease pico)
{
    private const int RequestsPerSecond = 10;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    // The second release's namespace. Its webhook's name sorts before pico-injector, so the API server calls it first.
    private string Second { get; } = $"a-{TestNamespace.Prefix}{Guid.NewGuid().ToString("N")[..8]}";

    [Fact]
    public async Task SecondRelease_InstalledUsedAndRemoved_ChangesNothingOfTheFirst_WhichPublishesNoneOfItsEndpoints()
    {
        await using var first = await pico.CreateNamespaceAsync();
        await using var second = await pico.CreateNamespaceAsync();
        await UseAsync(first);

        await UndisturbedAsync(first, PicoRelease.Namespace, () => WithSecondAsync(second, async () =>
        {
            await pico.Kubectl.UntilAsync("it says what it leaves", Second, "deployment/pico-controller", Patience, d => Conditions.IsTrue(d, "pico.dev/OtherRelease"));
            await pico.Kubectl.UntilAsync("an Event says so", Second, "events --field-selector reason=OtherRelease", Patience, (IReadOnlyList<JsonNode> _) => true);
            Assert.Contains($"pico-upstream.{PicoRelease.Namespace}.svc", await NewPodAsync(first), StringComparison.Ordinal);
            Assert.Contains($"pico-upstream.{Second}.svc", await NewPodAsync(second), StringComparison.Ordinal);
            await pico.Kubectl.RunAsync("label", "namespace", second.Name, "pico.dev/release-");
        }));

        await pico.Kubectl.UntilAsync("the first says what it leaves", second.Name, "events --field-selector reason=OtherRelease", Patience, events =>
            events.Any(e => $"{e["message"]}".Contains($"{Second}-pico (not found)", StringComparison.Ordinal)));
        Assert.Empty(await pico.Kubectl.ListAsync(second.Name, "deployments,configmaps,serviceaccounts -l pico.dev/release"));
        Assert.All(await pico.Kubectl.ListAsync(second.Name, "pep"), pep => Assert.True(Conditions.IsFalse(pep, "Ready", "Uninstalled")));
        Assert.DoesNotContain("pico-upstream", await NewPodAsync(second), StringComparison.Ordinal);

        await pico.Kubectl.RunAsync("label", "namespace", second.Name, $"pico.dev/release={PicoRelease.Name}", "--overwrite");
        await second.UntilAllServeAsync(second.Endpoint("service"), Patience);
    }

    [Fact]
    [Trait(UnderLoad.Trait, UnderLoad.Runs)]
    public async Task FirstRelease_RemovedAndInstalledAgain_ChangesNothingOfTheSecond()
    {
        await using var first = await pico.CreateNamespaceAsync();
        await using var second = await pico.CreateNamespaceAsync();
        await UseAsync(first);

        await WithSecondAsync(second, () => UndisturbedAsync(second, Second, async () =>
        {
            await pico.UninstallAsync();
            await pico.InstallAsync();
        }));
    }

    private static async Task<string> NewPodAsync(TestNamespace scene) =>
        (await scene.Kubectl.TryAdmitAsync(scene.Name, "labels: {pico.dev/inject: 'true'}")).Succeeded().Text;

    private static async Task UseAsync(TestNamespace scene)
    {
        await scene.ApplyAsync(string.Join(
            "\n---\n",
            Manifests.Endpoint("pods", scene.Endpoint("pods"), "web"),
            Manifests.ServiceEndpoint("service", scene.Endpoint("service"), "web", "8080"),
            "kind: Service\napiVersion: v1\nmetadata: {name: web}\nspec: {selector: {app: web}, ports: [{port: 8080}]}",
            Manifests.Service("web", "pico.dev/inject: \"true\"")));
        await scene.Kubectl.UntilAsync("both endpoints are ready", scene.Name, "pep", Patience, peps => peps.Count(p => Conditions.IsTrue(p, "Ready")) == 2);
        await scene.Kubectl.RunAsync("rollout", "status", "deployment/pico-agent-service", "--namespace", scene.Name, "--timeout=60s");
        await scene.Kubectl.UntilAsync("both agents are counted", scene.Name, "pep/service", Patience, p => (string?)p["status"]!["agents"] == "2/2");
    }

    // No request through the release fails during the work, and nobody writes to what the release has made.
    private static async Task UndisturbedAsync(TestNamespace scene, string release, Func<Task> work)
    {
        await using var client = await LoadClient.StartAsync(scene, release);
        await using var toPods = await client.BeginAsync(scene.Endpoint("pods"), RequestsPerSecond);
        await using var toService = await client.BeginAsync(scene.Endpoint("service"), RequestsPerSecond);
        var before = await VersionsAsync();

        await work();

        await toPods.EndWithoutFailureAsync();
        await toService.EndWithoutFailureAsync();
        Assert.Equal(before, await VersionsAsync());

        Task<string> VersionsAsync() => scene.Kubectl.RunAsync(
            "get", "pep/pods", "pep/service", "deployment/pico-agent-service", "serviceaccount/pico-agent-service", "configmap/pico-agent-endpoints",
            "--namespace", scene.Name, "--output=custom-columns=KIND:.kind,NAME:.metadata.name,VERSION:.metadata.resourceVersion");
    }

    private async Task WithSecondAsync(TestNamespace scene, Func<Task> work)
    {
        string[] values = [.. Images.ChartValues, "crd.install=false", "server.replicas=1", "server.drainDelay=0s", "controller.replicas=1"];
        await pico.Kubectl.RunAsync("label", "namespace", scene.Name, $"pico.dev/release={Second}-pico");
        try
        {
            (await pico.HelmAsync(["install", "pico", Helm.Chart, "--namespace", Second, "--create-namespace", "--wait", .. values.SelectMany(v => (string[])["--set", v])])).Succeeded();
            await UseAsync(scene);
            await work();
        }
        finally
        {
            (await pico.HelmAsync("uninstall", "pico", "--namespace", Second, "--wait")).Succeeded();
            await pico.Kubectl.RunAsync("delete", "namespace", Second, "--wait=false");
        }
    }
}
