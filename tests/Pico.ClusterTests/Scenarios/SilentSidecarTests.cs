using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Remote;

namespace Pico.ClusterTests.Scenarios;

/// <summary>A pod whose agent or forwarder is missing, or cannot connect, says why in an Event.</summary>
public sealed class SilentSidecarTests(PicoRelease pico)
{
    private static readonly TimeSpan Soon = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Pods_BeforeTheChart_BeforeTls_WithoutTheCa_AndWithoutTheWebhook_EachGetTheTrueCause()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        await scene.Kubectl.RunAsync("label", "namespace", scene.Name, $"pico.dev/release={release.ClusterName}");
        await RunAsync(scene, "early");

        (await release.UpgradeAsync([], "--wait")).Succeeded();
        await UntilToldAsync(scene, "early", "InjectionMissed", "an agent", "did not exist yet");
        await UntilToldAsync(scene, "early", "InjectionMissed", "pico.dev/forward", "did not exist yet");

        await UntilInjectedAsync(scene, "ws://");
        await RunAsync(scene, "plain");
        await SwitchOnTlsAsync(scene, release);
        await UntilToldAsync(scene, "plain", "SidecarOutdated", "pico-agent", "now require TLS");
        await UntilToldAsync(scene, "plain", "SidecarOutdated", "pico-forward", "now require TLS");

        await UntilInjectedAsync(scene, "wss://");
        await RunAsync(scene, "without-ca");
        await UntilToldAsync(scene, "without-ca", "NotConnected", "pico-agent", "ca.crt of configmap/pico-ca");
        await UntilToldAsync(scene, "without-ca", "Unhealthy", "the CA file /etc/pico/configmap/pico-ca/ca.crt cannot be read");

        await scene.Kubectl.RunAsync("delete", "mutatingwebhookconfiguration", $"{release.ClusterName}-injector");
        await UntilToldAsync(scene, "early", "InjectionMissed", $"There is no MutatingWebhookConfiguration {release.ClusterName}-injector");
        Assert.Equal(3, (await scene.Kubectl.ListAsync(scene.Name, "pods -l app=web")).Count);
    }

    [Fact]
    public async Task LaterWebhook_ThatRemovesTheAgent_OrAddsTheAnnotation_IsNamed_AndOtherPodsGetNoEvent()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await using var webhook = new ForeignWebhook(scene);
        await webhook.StartAsync(script => scene.ApplyAsync(ClientPod.Manifest("webhook", script)));

        await StartAsync("ordinary", "none", $"pico.dev/endpoints: {scene.Endpoint("ordinary")}/8080");
        await StartAsync("plain", "none", "");
        await StartAsync("robbed", "replace", "pico.dev/inject: 'true'");
        await StartAsync("late", "annotate", "");
        await scene.ApplyAsync(Manifests.Endpoint("robbed", scene.Endpoint("robbed"), "robbed"));
        await CopyAsync("whole", "--keep-init-containers=true");
        await CopyAsync("copy", "--keep-init-containers=false");

        await UntilToldAsync(scene, "robbed", "InjectionSkipped", "its container pico-agent was removed", "a later admission webhook");
        await UntilToldAsync(scene, "copy", "InjectionSkipped", "its container pico-agent was removed", "kubectl debug");
        await UntilToldAsync(scene, "late", "InjectionMissed", "was unreachable", "by a later admission webhook");
        await scene.Kubectl.UntilAsync("its condition names the cause", scene.Name, "pep/robbed", Soon, pep =>
            $"{Conditions.Find(pep, "Ready")?["message"]}".Contains("Pod robbed: its container pico-agent was removed", StringComparison.Ordinal));
        await scene.UntilAllServeAsync(scene.Endpoint("ordinary"), Soon);
        var told = (await scene.Kubectl.ListAsync(scene.Name, "events --field-selector involvedObject.kind=Pod"))
            .Where(e => $"{e["reportingComponent"]} {e["source"]?["component"]}".Contains("pico", StringComparison.Ordinal));
        Assert.Equal(["copy", "late", "robbed"], told.Select(e => $"{e["involvedObject"]!["name"]}").Distinct().Order());

        Task CopyAsync(string name, string option) => scene.Kubectl.RunAsync(
            "debug", "ordinary", $"--copy-to={name}", $"--image={Images.Service}", "--container=debug", "--env=PORTS=9000", "--profile=general",
            "--keep-annotations", option, "--namespace", scene.Name);

        async Task StartAsync(string name, string change, string annotations)
        {
            await scene.ApplyAsync($$"""
                apiVersion: v1
                kind: Pod
                metadata: {name: {{name}}, labels: {app: {{name}}, example.com/change: {{change}} }, annotations: { {{annotations}} } }
                spec:
                  terminationGracePeriodSeconds: 1
                  {{Manifests.Container.ReplaceLineEndings("\n  ")}}
                """);
            await scene.Kubectl.UntilAsync("the pod is ready", scene.Name, $"pod/{name}", Soon, PicoRelease.IsReady);
        }
    }

    private static string Pod(TestNamespace scene, string name) =>
        $$"""
        apiVersion: v1
        kind: Pod
        metadata:
          name: {{name}}
          labels: {app: web}
          annotations: {pico.dev/endpoints: {{scene.Endpoint("web")}}/8080, pico.dev/forward: 5432=acme-db}
        spec:
          terminationGracePeriodSeconds: 1
          {{Manifests.Container.ReplaceLineEndings("\n  ")}}
        """;

    private static async Task RunAsync(TestNamespace scene, string name)
    {
        await scene.ApplyAsync(Pod(scene, name));
        await scene.Kubectl.UntilAsync(
            "the application runs", scene.Name, $"pod/{name}", Soon, pod => pod["status"]?["containerStatuses"]?[0]?["state"]?["running"] is not null);
    }

    // The API server learns of a controller a moment after it is ready, and the one before it answers for a while.
    private static Task UntilInjectedAsync(TestNamespace scene, string scheme) => Eventually.TrueAsync($"new pods get {scheme}", Soon, async _ =>
    {
        var controllers = await scene.Kubectl.ListAsync(scene.Name, PicoRelease.ControllerPods);
        var admitted = await scene.Kubectl.TryApplyAsync(scene.Name, Pod(scene, "trial"), "--dry-run=server", "--output=json");
        return controllers.Count == 1 && admitted.Text.Contains($"\"{scheme}", StringComparison.Ordinal);
    });

    private static async Task SwitchOnTlsAsync(TestNamespace scene, SmallRelease release)
    {
        using var folder = new TempFolder();
        var files = new TestAuthority("authority").Issue("pico.example.com").WriteTo(folder);
        await scene.Kubectl.RunAsync("create", "secret", "tls", "tls", $"--cert={files.Certificate}", $"--key={files.Key}", "--namespace", scene.Name);
        string[] values = ["server.tls.upstreamSecret=tls", "server.tls.proxySecret=tls", "injector.agent.serverCa=configmap/pico-ca"];
        (await release.UpgradeAsync(values, "--wait")).Succeeded();
    }

    private static Task UntilToldAsync(TestNamespace scene, string pod, string reason, params string[] words) => scene.Kubectl.UntilAsync(
        $"{pod} has the Event {reason} with {string.Join(" and ", words)}", scene.Name, $"events --field-selector involvedObject.name={pod}", Soon,
        events => events.Any(e => (string?)e["reason"] == reason && words.All(word => ((string)e["message"]!).Contains(word, StringComparison.Ordinal))));
}
