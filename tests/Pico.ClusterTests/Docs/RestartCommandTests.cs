using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;

namespace Pico.ClusterTests.Docs;

/// <summary>The manual's commands that restart the workloads with sidecars. They act on all namespaces.</summary>
[Collection(nameof(Alone))]
public sealed class RestartCommandTests(PicoRelease pico)
{
    private const string Agent = "pico.dev/endpoints: restarted/8080";
    private const string Forwarder = "pico.dev/forward: 5432=acme-db";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>The script, which needs the variable CLONE.</summary>
    internal static DocumentedCommand Script => Commands[^1];

    private static List<DocumentedCommand> Commands => DocumentedCommand.Of("docs/sidecars.md");

    [Fact]
    public async Task Command_RestartsEachWorkloadWithASidecar_AndNoOther()
    {
        (string Kind, string Name, string Annotations)[] workloads =
        [
            ("Deployment", "web-shop", Agent),
            ("Deployment", "client", Forwarder),
            ("Deployment", "both", $"{Agent}, {Forwarder}"),
            ("StatefulSet", "db", Agent),
            ("DaemonSet", "probe", Forwarder),
            ("Deployment", "plain", ""),
            ("StatefulSet", "plain", ""),
            ("DaemonSet", "plain", ""),
            ("Deployment", "opted-out", $"{Agent}, pico.dev/inject: 'false'"),
            // Its name looks as if it belonged to the Deployment plain.
            ("ReplicaSet", "plain-alone", Agent),
        ];
        await using var scene = await pico.CreateNamespaceAsync();
        await scene.ApplyAsync(string.Join("\n---\n", workloads.Select(workload => Workload(workload.Kind, workload.Name, workload.Annotations))));
        await scene.ApplyAsync($"apiVersion: v1\nkind: Pod\nmetadata: {{name: bare, annotations: {{{Agent}}} }}\nspec: {IdlePod}");
        await scene.Kubectl.RunAsync("create", "service", "clusterip", "web", "--tcp=80", "--namespace", scene.Name);
        await scene.ApplyAsync($"{Manifests.ServiceEndpoint("web", scene.Endpoint("web"), "web", "80")}\n  replicas: 1");
        string[] owners = [.. workloads.Select(workload => $"{workload.Kind}-{workload.Name}"), "pico-agent"];
        await scene.Kubectl.UntilAsync("every workload has a pod", scene.Name, "pods", Patience, pods =>
            owners.All(owner => pods.Any(pod => (string?)pod["metadata"]!["labels"]?["app.kubernetes.io/name"] == owner)));

        Assert.Contains("web-shop-", await RunAsync(Commands[0].Text), StringComparison.Ordinal);
        await RunAsync(Script.Text);

        var all = await scene.Kubectl.RunAsync("get", "deployments,statefulsets,daemonsets", "--namespace", scene.Name, "--output", "json");
        var restarted = JsonNode.Parse(all)!["items"]!.AsArray()
            .Where(item => item!["spec"]!["template"]!["metadata"]!["annotations"]?["kubectl.kubernetes.io/restartedAt"] is not null)
            .Select(item => $"{item!["kind"]}/{item["metadata"]!["name"]}");
        Assert.Equal(["DaemonSet/probe", "Deployment/both", "Deployment/client", "Deployment/web-shop", "StatefulSet/db"], restarted.Order());
        var plain = Commands[1].Replace("demo-shop", scene.Name).Replace("orders", "plain");
        Assert.Contains("plain restarted", await RunAsync(plain.Text), StringComparison.Ordinal);

        async Task<string> RunAsync(string text) =>
            (await new Command(Tool.Bash, "-c", $"CLONE='{Repository.Root}'; {text}") { Environment = scene.Kubectl.Environment }.RunAsync()).Succeeded().Text;
    }

    // The pods get their sidecars, but never run.
    private static string IdlePod => "{schedulerName: none, terminationGracePeriodSeconds: 0, containers: [{name: app, image: app}]}";

    private static string Workload(string kind, string name, string annotations) =>
        $$"""
        apiVersion: apps/v1
        kind: {{kind}}
        metadata: {name: {{name}} }
        spec:
          {{(kind == "StatefulSet" ? "serviceName: web" : "")}}
          selector: {matchLabels: {app.kubernetes.io/name: {{kind}}-{{name}} } }
          template:
            metadata: {labels: {app.kubernetes.io/name: {{kind}}-{{name}} }, annotations: { {{annotations}} } }
            spec: {{IdlePod}}
        """;
}
