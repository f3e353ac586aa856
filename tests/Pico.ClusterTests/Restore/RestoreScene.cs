using System.Text.Json.Nodes;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Workload;
using Pico.IntegrationTests.Docs;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Restore;

/// <summary>
/// What a backup must bring back: a small release in <see cref="Home"/> with the customer acme and the workload cluster edge,
/// and in <see cref="Shop"/> a workload with a sidecar and with agents for its Service.
/// The agents of acme and edge run in a third namespace, which is never removed.
/// </summary>
internal sealed class RestoreScene(TestNamespace home, TestNamespace shop, TestNamespace customer) : IAsyncDisposable
{
    /// <summary>The Deployment, ServiceAccount and budget of the Service's agents.</summary>
    public const string Agents = "pico-agent-service";

    /// <summary>The time-out of every wait.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    /// <summary>The ID of edge's private item.</summary>
    public const string Private = "edge-db";

    private readonly SmallRelease _release = new(home);
    private readonly TempFolder _folder = new();
    private readonly ClusterKey _edge = new();

    public TestNamespace Home => home;

    public TestNamespace Shop => shop;

    public Kubectl Kubectl => home.Kubectl;

    /// <summary>Installs the release and makes all of it. Does not wait for the agents.</summary>
    public async Task BuildAsync()
    {
        await LabelAsync();
        await Kubectl.RunAsync(
            "create", "secret", "docker-registry", "agents", "--docker-server=registry.example.com", "--docker-username=pico", "--docker-password=test",
            "--namespace", home.Name);
        // A Secret that an operator keeps has an owner, which a restore does not bring back.
        var owner = (await Kubectl.FindAsync(home.Name, "serviceaccount/default"))!["metadata"]!["uid"];
        await Kubectl.RunAsync(
            "patch", "secret/agents", "--namespace", home.Name, "--patch",
            $$"""{"metadata": {"ownerReferences": [{"apiVersion": "v1", "kind": "ServiceAccount", "name": "default", "uid": "{{owner}}"}] } }""");
        await InstallAsync();
        var file = _folder.File("acme.yaml");
        var record = await PicoProgram.RunAsync(
            "invite", "acme", "web/localhost:8080", "--public", "web", "--server", $"ws://pico-upstream.{home.Name}.svc:8001",
            "--from", "*", "--namespace", home.Name, "--out", file);
        await home.ApplyAsync(record.Succeeded().Text);
        await home.ApplyAsync(ClusterKey.Resource("edge", $$"""
            jwks: '{{_edge.Jwks}}', namespaces: {shop: [edge-web]}, endpoints: [{name: db, namespace: shop, clients: [{{customer.Name}}/default]}]
            """));
        await Kubectl.RunAsync("create", "secret", "generic", "invitation", $"--from-file={file}", "--namespace", customer.Name);
        await customer.ApplyAsync(CustomerPod);
        await shop.ApplyAsync(string.Join(
            "\n---\n",
            Manifests.Endpoint("pods", shop.Endpoint("pods"), "web"),
            Manifests.ServiceEndpoint("service", shop.Endpoint("service"), "web", "8080") + "\n  replicas: 1",
            "kind: Service\napiVersion: v1\nmetadata: {name: web}\nspec: {selector: {app: web}, ports: [{port: 8080}]}",
            Manifests.Service("web", "pico.dev/inject: \"true\"")));
    }

    /// <summary>Installs the release, and waits until pods get their agents.</summary>
    public async Task InstallAsync()
    {
        string[] values =
        [
            $"controller.watchNamespaces={{{home.Name},{shop.Name}}}", "networkPolicy.enabled=true", "server.config.proxy.restart-wait=0s",
            "images.agentPullSecrets={agents}", "images.copyAgentPullSecrets=true",
        ];
        (await _release.UpgradeAsync(values, "--wait")).Succeeded();
        await UntilInjectsAsync();
    }

    /// <summary>A token of the ServiceAccount that <see cref="Private"/> lists as its client.</summary>
    public Task<string> CreateClientTokenAsync() => Kubectl.CreateTokenAsync(customer.Name, $"pico-clients.{home.Name}.pico");

    /// <summary>Waits until a new pod would get its agent.</summary>
    public Task UntilInjectsAsync() => Eventually.TrueAsync("pods get agents", Patience, async _ =>
        (await Kubectl.TryAdmitAsync(shop.Name, "labels: {pico.dev/inject: 'true'}")).Text.Contains("pico-agent", StringComparison.Ordinal));

    /// <summary>Runs the manual's commands that write the files of a backup.</summary>
    public Task SaveByTheManualAsync() => RunAsync(text => text.Contains("> saved-", StringComparison.Ordinal));

    /// <summary>Runs the manual's commands that read these files. They install the release too.</summary>
    public Task RestoreByTheManualAsync() => RunAsync(text => !text.Contains("> saved-", StringComparison.Ordinal));

    /// <summary>Removes the release and both namespaces. Then creates the namespaces again, empty.</summary>
    public async Task RemoveEverythingAsync()
    {
        await _release.DisposeAsync();
        await Task.WhenAll(RenewAsync(home), RenewAsync(shop));
        await LabelAsync();

        async Task RenewAsync(TestNamespace scene)
        {
            await scene.DisposeAsync();
            // Kubernetes would wait for half of the pods' grace period, however soon they end.
            await Kubectl.Api.CallAsync(HttpMethod.Delete, $"/api/v1/namespaces/{scene.Name}/pods", new { gracePeriodSeconds = 0 });
            await Kubectl.UntilGoneAsync("", $"namespace/{scene.Name}", Patience);
            await Kubectl.Api.CallAsync(HttpMethod.Post, "/api/v1/namespaces", new { metadata = new { name = scene.Name } });
            await Kubectl.UntilAsync("the namespace has its ServiceAccount", scene.Name, "serviceaccount/default", Patience, (JsonNode _) => true);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _release.DisposeAsync();
        _folder.Dispose();
    }

    private string CustomerPod =>
        $$"""
        apiVersion: v1
        kind: Pod
        metadata: {name: acme}
        spec:
          terminationGracePeriodSeconds: 1
          volumes: [{name: invitation, secret: {secretName: invitation} }]
          {{Manifests.Container.ReplaceLineEndings("\n  ")}}
            - name: agent
              image: {{Images.Agent}}
              imagePullPolicy: IfNotPresent
              args: [agent, --config=/invitation/acme.yaml]
              volumeMounts: [{name: invitation, mountPath: /invitation}]
            - name: edge
              image: {{Images.Agent}}
              imagePullPolicy: IfNotPresent
              args: [agent, "--server=ws://pico-upstream.{{home.Name}}.svc:8001", "--token={{_edge.MintToken()}}", edge-web/8080, {{Private}}/8080]
        """;

    // Else the release that all tests share would take these namespaces.
    private async Task LabelAsync() => await Kubectl.RunAsync("label", "namespaces", home.Name, shop.Name, $"pico.dev/release={_release.ClusterName}");

    private async Task RunAsync(Func<string, bool> isWanted)
    {
        var commands = DocumentedCommand.Pages.SelectMany(DocumentedCommand.Of).Select(command => command.Text)
            .Where(text => text.Contains("saved-", StringComparison.Ordinal) && isWanted(text)).ToList();
        Assert.NotEmpty(commands);
        foreach (var command in commands)
        {
            var text = command.Replace("--namespace pico", $"--namespace {home.Name}", StringComparison.Ordinal)
                .Replace("pico-$VERSION.tgz", Helm.Chart, StringComparison.Ordinal);
            var shell = new Command(Tool.Bash, "-o", "pipefail", "-c", text)
            {
                Environment = Kubectl.Environment,
                WorkingDirectory = _folder.Path,
                Timeout = Patience,
            };
            (await shell.RunAsync()).Succeeded();
        }
    }
}
