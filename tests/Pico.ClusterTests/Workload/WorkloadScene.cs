using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Docs;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Workload;

/// <summary>A server cluster and a workload cluster, connected by the commands of docs/workload-clusters.md, with that guide's sample.</summary>
public sealed class WorkloadScene : IAsyncDisposable
{
    /// <summary>The sample's namespace in the workload cluster.</summary>
    internal const string Shop = "demo-shop";

    /// <summary>Helm for the workload cluster's release, in the reader's shell.</summary>
    internal const string WorkloadHelm = "helm --kube-context $WORKLOAD -n pico";

    /// <summary>The chart and the values with which the guide installs that release.</summary>
    internal const string Chart =
        "pico-$VERSION.tgz -f workload.yaml --set-string clusterName=$WORKLOAD --set-file injector.agent.config.server-tls.ca=ca.pem";

    /// <summary>The option with which docs/reach-clusters.md reaches the workload cluster through its own tunnel.</summary>
    internal const string Laptop = "--kubeconfig clusters/kube/config";

    /// <summary>The same option in <see cref="RotationPage"/>, whose reader has a kubeconfig for each cluster.</summary>
    internal const string OwnTunnel = "--kubeconfig clusters/$WORKLOAD/config";

    /// <summary>The name that a hardened scene <see cref="PublishNameAsync">publishes</see> for its agents.</summary>
    internal const string FirstName = "servers";

    internal const string RotationPage = "docs/revoke-and-rotate.md";

    private const string Guide = "docs/workload-clusters.md";
    private const string ProductionPage = "docs/production.md";
    private const string Variable = "PICO_TEST_SECOND_KUBECONFIG";

    private readonly TempFolder _folder = new();
    private readonly Lazy<Task> _started;
    private KubernetesCluster? _second;
    private Terminal? _terminal;
    private TinyProxyService? _proxy;

    public WorkloadScene(PicoRelease pico)
    {
        Pico = pico;
        _started = new(ConnectAsync);
    }

    /// <summary>The release in the server cluster.</summary>
    internal PicoRelease Pico { get; }

    /// <summary>The workload cluster.</summary>
    internal Kubectl Workload => _second!.Kubectl;

    /// <summary>The proxy that the guide's <c>proxy.yaml</c> names.</summary>
    internal TinyProxyService Proxy => _proxy!;

    /// <summary>The address of a node of the server cluster.</summary>
    internal string ServerAddress { get; private set; } = "";

    /// <summary>What the guide's <c>pico status clusters</c> has printed.</summary>
    internal string Clusters { get; private set; } = "";

    /// <summary>If true, the servers are upgraded from the last release, so that a test can roll them back. By default, they are installed anew.</summary>
    internal bool IsUpgraded { get; init; }

    /// <summary>
    /// If true, the namespaces deny all traffic by default, and have only what the manual gives for that.
    /// The workload cluster also gets the values for a single node, and its agents need DNS to find the servers.
    /// </summary>
    internal bool IsHardened { get; init; }

    /// <summary>Runs when the servers are ready, before they know the workload cluster.</summary>
    internal Func<Task> BeforeConnecting { get; init; } = static () => Task.CompletedTask;

    /// <summary>The reader's shell.</summary>
    internal Terminal Terminal => _terminal!;

    /// <summary>The commands under a heading of the guide, or of another page, including its subsections.</summary>
    internal static DocumentedCommand[] CommandsOf(string heading, string page = Guide) => [.. DocumentedCommand.Of($"{page}#{MarkdownAnchor.Of(heading)}")];

    /// <summary>The addresses of a cluster's nodes.</summary>
    internal static async Task<string[]> ListNodeAddressesAsync(Kubectl kubectl) =>
        (await kubectl.RunAsync("get", "nodes", "--output", """jsonpath={..addresses[?(@.type=="InternalIP")].address}""")).Split();

    /// <summary>Sets up both clusters on the first call. Skips the test if there is no second cluster.</summary>
    internal Task StartAsync() => _started.Value;

    /// <summary>Like <see cref="StartAsync"/>, and also exposes the sample's pods by label and through a Service.</summary>
    /// <param name="condition">The condition of those PicoEndpoints to wait for. They cannot become ready once the cluster is revoked.</param>
    internal async Task StartWithEndpointsAsync(string condition = "Ready")
    {
        await StartAsync();
        await Workload.ApplyAsync(Shop, string.Join(
            "\n---\n",
            "kind: Service\napiVersion: v1\nmetadata: {name: web}\nspec: {selector: {app: web}, ports: [{port: 8080}]}",
            Manifests.Endpoint("catalog", "catalog", "web"),
            Manifests.ServiceEndpoint("service", "edge-service", "web", "8080") + "\n  replicas: 1"));
        await Workload.RunAsync("wait", "picoendpoints", "--all", $"--for=condition={condition}", "--timeout=3m", "--namespace", Shop);
    }

    /// <summary>Merges <paramref name="spec"/>, in YAML, into the cluster's PicoWorkloadCluster.</summary>
    internal Task PatchClusterAsync(string spec) =>
        Pico.Kubectl.RunAsync("patch", "pwc/edge", "--namespace", PicoRelease.Namespace, "--type=merge", $"--patch=spec: {spec}");

    /// <summary>Creates or changes a record in the workload cluster's DNS, which stands in for public DNS. Returns the full hostname.</summary>
    internal async Task<string> PublishNameAsync(string name, string address)
    {
        await Workload.ApplyAsync(Shop, $$"""
            apiVersion: v1
            kind: Service
            metadata: {name: {{name}} }
            spec: {clusterIP: None}
            ---
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: {{name}}, labels: {kubernetes.io/service-name: {{name}} } }
            addressType: IPv4
            endpoints: [{addresses: [{{address}}], conditions: {ready: true} }]
            ports: [{name: agents, port: 30443}]
            """);
        return $"{name}.{Shop}.svc";
    }

    /// <summary>Runs the commands under these headings of the guide, and returns the last one's output.</summary>
    internal async Task<string> FollowAsync(params string[] headings)
    {
        var output = await FollowAsync(headings.SelectMany(heading => CommandsOf(heading)));
        await _terminal!.StopJobsAsync();
        return output;
    }

    /// <summary>Runs a page's commands, and returns the last one's output. Those in the background keep running.</summary>
    internal async Task<string> FollowAsync(IEnumerable<DocumentedCommand> commands)
    {
        var output = "";
        foreach (var command in commands)
        {
            if (command.Kind == "forward")
                await _terminal!.StartJob(command).WaitForLogAsync("Forwarding ");
            else
                output = await _terminal!.RunAsync(command);
            Assert.True(DocumentedCommandsTests.Gives(command, output), $"{command.Where} shows something else than:\n{output}");
        }

        return output;
    }

    /// <summary>Follows "Update the agents" of <see cref="RotationPage"/>, through the cluster's own tunnel or directly.</summary>
    internal Task UpdateAgentsAsync(bool throughTunnel)
    {
        var kubeConfig = throughTunnel ? "clusters/$WORKLOAD/config" : _folder.File("edge");
        var upgrade = CommandsOf("## Update the agents", RotationPage).Select(command => command.Replace(OwnTunnel, $"--kubeconfig {kubeConfig}"));
        var restart = RestartCommandTests.Script with { Text = $"KUBECONFIG={kubeConfig} {RestartCommandTests.Script.Text}" };
        return FollowAsync(upgrade.Append(restart));
    }

    /// <summary>Runs a command in the reader's shell. It must succeed, or fail if it begins with <c>!</c>.</summary>
    internal Task<string> RunAsync(string text) => _terminal!.RunAsync(new(nameof(WorkloadScene), 0, text));

    public async ValueTask DisposeAsync()
    {
        using var folder = _folder;
        await using var second = _second;
        await using var proxy = _proxy;
        await using var terminal = _terminal;
        if (terminal is null)
            return;
        await RunAsync("helm --kube-context $WORKLOAD -n pico uninstall pico --ignore-not-found");
        await Workload.TryAsync("delete", "namespace", Shop, "--ignore-not-found");
        await Pico.ClusterWithoutItAsync();
        if (IsHardened)
            await SoftenAsync();
        await Pico.Kubectl.TryAsync("delete", "pwc", "--all", "--namespace", PicoRelease.Namespace);
        await Pico.Kubectl.TryAsync("delete", "secret/agents-tls", "configmap/pico-ca", "--namespace", PicoRelease.Namespace, "--ignore-not-found");
    }

    private static async Task<string> FindNodeAddressAsync(Kubectl kubectl) => (await ListNodeAddressesAsync(kubectl))[0];

    // Connecting a UDP socket only looks up the route.
    private static IPAddress FindOwnAddress(string peer)
    {
        var address = IPAddress.Parse(peer);
        using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.Connect(address, port: 9);
        return ((IPEndPoint)socket.LocalEndPoint!).Address;
    }

    private async Task ConnectAsync()
    {
        var kubeConfig = Environment.GetEnvironmentVariable(Variable) ?? "";
        Assert.SkipWhen(kubeConfig.Length == 0, $"This test needs a second cluster. Set {Variable}.");
        var servers = await Pico.ClusterWithoutItAsync();
        _second = await KubernetesCluster.ConnectAsync(kubeConfig);
        ServerAddress = await FindNodeAddressAsync(servers);
        _proxy = await TinyProxyService.StartAsync(FindOwnAddress(await FindNodeAddressAsync(Workload)));
        var host = IsHardened ? await HardenAsync() : ServerAddress;
        _terminal = await Terminal.OpenAsync(
            Pico,
            ("-f values.yaml", IsHardened ? "-f values.yaml -f egress.yaml" : "-f values.yaml"),
            ("-f workload.yaml", IsHardened ? "-f workload.yaml -f egress.yaml -f single.yaml" : "-f workload.yaml"),
            // As in the guide's section "Connect without DNS".
            ("server: wss://agents.example.com", $"server: wss://{host}:30443\n    config: {{server-tls: {{server-name: agents.example.com}}}}"),
            ("http://proxy.example.com:3128", _proxy.Url),
            ("[catalog]", "[catalog, edge-service, edge-echo]"),
            ("store-17 store-18", "1042 $SERVERS"),
            // Fewer pods, because both clusters may share one small machine. The base domain is for the ExternalName Service.
            ("resources: {requests: {cpu: 500m}}", "replicas: 2\n  config: {proxy: {base-domain: jobs}}"),
            ("\nnetworkPolicy:", "\ncontroller: {replicas: 1}\nnetworkPolicy:"));

        var contexts = string.Join(
            ':', await SaveContextAsync(servers, "my-server-cluster"), await SaveContextAsync(Workload, "edge"), await SaveContextAsync(Workload, "1042"));
        await RunAsync($"export KUBECONFIG='{contexts}'");
        await FollowAsync(Terminal.ToWorkingDirectory);
        await FollowAsync("## Before you begin");
        await PublishServersAsync();
        await BeforeConnecting();
        await _terminal.SaveFilesAsync(Guide);
        await FollowAsync("## Connect the cluster");
        await FollowAsync("## Test the connection");
        Clusters = await FollowAsync("## Expose a service", "## Monitor your clusters");
    }

    // Returns the name under which the workload cluster's DNS knows the servers.
    private async Task<string> HardenAsync()
    {
        await Task.WhenAll(
            DefaultDeny.ApplyAsync(Pico.Kubectl, PicoRelease.Namespace),
            DefaultDeny.ApplyAsync(Workload, PicoRelease.Namespace),
            DefaultDeny.ApplyWithExampleAsync(Workload, Shop),
            DefaultDeny.ApplyWithExampleAsync(Workload, "default"));
        return await PublishNameAsync(FirstName, ServerAddress);
    }

    private Task SoftenAsync() => Task.WhenAll(
        DefaultDeny.RemoveAsync(Pico.Kubectl, PicoRelease.Namespace),
        DefaultDeny.RemoveAsync(Workload, PicoRelease.Namespace),
        DefaultDeny.RemoveAsync(Workload, "default"));

    private async Task PublishServersAsync()
    {
        await Pico.Kubectl.TryAsync("create", "namespace", PicoRelease.Namespace);
        await _terminal!.SaveFilesAsync(ProductionPage);
        // The page's commands with Helm need an installed release.
        foreach (var command in DocumentedCommand.Of(ProductionPage).TakeWhile(c => !c.Text.Contains("helm ", StringComparison.Ordinal)))
            await _terminal.RunAsync(command);
        if (IsUpgraded)
        {
            var images = string.Join(',', Images.ReleasedChartValues);
            await RunAsync($"helm -n pico install pico '{await Helm.ExportReleasedAsync(_folder)}' -f values.yaml --set {images}");
        }

        await RunAsync("helm -n pico upgrade --install pico pico-$VERSION.tgz -f values.yaml --wait");
        await Pico.UntilServersAsync(2);
    }

    // The two kubeconfigs may use the same names, so each is rewritten with the name that the guide gives its context.
    private async Task<string> SaveContextAsync(Kubectl kubectl, string name)
    {
        var config = JsonNode.Parse(await kubectl.RunAsync("config", "view", "--raw", "--output", "json"))!;
        config["clusters"]![0]!["name"] = name;
        config["users"]![0]!["name"] = name;
        config["contexts"]![0] = JsonSerializer.SerializeToNode(new { name, context = new { cluster = name, user = name } });
        config["current-context"] = name;
        return _folder.Write(name, config.ToJsonString());
    }
}
