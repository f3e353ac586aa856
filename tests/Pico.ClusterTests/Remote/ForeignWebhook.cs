using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>Runs <c>Peers/webhook.js</c> for one namespace, once before Pico's injector and once after it.</summary>
internal sealed class ForeignWebhook(TestNamespace scene) : IAsyncDisposable
{
    // The API server calls webhooks in the order of their configurations' names.
    private string Before => $"a-{scene.Name}";

    private string After => $"z-{scene.Name}";

    /// <summary>Returns when new pods pass it. <paramref name="startPod"/> runs a script in the pod <c>webhook</c>, as the namespace's rules allow.</summary>
    public async Task StartAsync(Func<string, Task> startPod)
    {
        var place = scene.Name;
        using var folder = new TempFolder();
        var authority = new TestAuthority("authority");
        var files = authority.Issue($"webhook.{place}.svc").WriteTo(folder);
        var (certificate, key) = (await File.ReadAllTextAsync(files.Certificate), await File.ReadAllTextAsync(files.Key));
        var script = $"CERTIFICATE='{certificate}' KEY='{key}' exec node /peers/webhook.js";
        await startPod(script);
        await scene.Kubectl.RunAsync("label", "pod/webhook", "app=webhook", "--namespace", place);
        await scene.Kubectl.RunAsync("expose", "pod/webhook", "--port=443", "--target-port=8443", "--namespace", place);
        var bundle = Convert.ToBase64String(await File.ReadAllBytesAsync(authority.WriteTo(folder)));
        await scene.ApplyAsync(Configuration(Before, "/before", "IfNeeded", bundle));
        await scene.ApplyAsync(Configuration(After, "/after", "Never", bundle));

        // The trial is a copy of a pod that meets the namespace's rules.
        await Eventually.TrueAsync("new pods get HTTP_PROXY", Patience, async _ =>
        {
            var pod = (await scene.Kubectl.FindAsync(place, "pod/webhook"))!;
            var trial = $$"""{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "trial"}, "spec": {{pod["spec"]!.ToJsonString()}} }""";
            return (await scene.Kubectl.TryApplyAsync(place, trial, "--dry-run=server", "--output=json")).Text.Contains("HTTP_PROXY", StringComparison.Ordinal);
        });
    }

    public async ValueTask DisposeAsync() => await scene.Kubectl.TryAsync("delete", "mutatingwebhookconfiguration", Before, After, "--ignore-not-found");

    private string Configuration(string name, string path, string reinvocation, string bundle) =>
        $$"""
        apiVersion: admissionregistration.k8s.io/v1
        kind: MutatingWebhookConfiguration
        metadata: {name: {{name}} }
        webhooks:
          - name: proxy.example.com
            admissionReviewVersions: [v1]
            sideEffects: None
            reinvocationPolicy: {{reinvocation}}
            clientConfig: {caBundle: {{bundle}}, service: {name: webhook, namespace: {{scene.Name}}, path: {{path}} } }
            namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{scene.Name}} } }
            rules: [{apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}]
        """;
}
