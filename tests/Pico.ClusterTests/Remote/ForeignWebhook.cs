using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>Runs <c>Peers/webhook.js</c> for the scene's namespace, once before Pico's injector and once after it.</summary>
internal sealed class ForeignWebhook(AccountScene scene) : IAsyncDisposable
{
    // The API server calls webhooks in the order of their configurations' names.
    private string Before => $"a-{scene.Jobs.Name}";

    private string After => $"z-{scene.Jobs.Name}";

    /// <summary>Returns when new pods pass it.</summary>
    public async Task StartAsync()
    {
        var place = scene.Jobs.Name;
        using var folder = new TempFolder();
        var authority = new TestAuthority("authority");
        var files = authority.Issue($"webhook.{place}.svc").WriteTo(folder);
        var (certificate, key) = (await File.ReadAllTextAsync(files.Certificate), await File.ReadAllTextAsync(files.Key));
        var script = $"CERTIFICATE='{certificate}' KEY='{key}' exec node /peers/webhook.js";
        await scene.StartPodAsync("webhook", annotations: "", account: "webhook", script);
        await scene.Kubectl.RunAsync("label", "pod/webhook", "app=webhook", "--namespace", place);
        await scene.Kubectl.RunAsync("expose", "pod/webhook", "--port=443", "--target-port=8443", "--namespace", place);
        var bundle = Convert.ToBase64String(await File.ReadAllBytesAsync(authority.WriteTo(folder)));
        await scene.Jobs.ApplyAsync(Configuration(Before, "/before", "IfNeeded", bundle));
        await scene.Jobs.ApplyAsync(Configuration(After, "/after", "Never", bundle));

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
            clientConfig: {caBundle: {{bundle}}, service: {name: webhook, namespace: {{scene.Jobs.Name}}, path: {{path}} } }
            namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{scene.Jobs.Name}} } }
            rules: [{apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}]
        """;
}
