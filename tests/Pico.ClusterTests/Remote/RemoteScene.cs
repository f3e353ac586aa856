using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Remote;

/// <summary>
/// What a reader of <see cref="Page"/> builds: a release that admits agents by tokens, a customer outside the cluster, and its Services.
/// The agents use a node port, so the tests' machine must reach the nodes. The cluster is without Pico afterwards.
/// </summary>
public sealed class RemoteScene(PicoRelease pico) : IAsyncDisposable
{
    internal const string Home = PicoRelease.Namespace;

    /// <summary>The time-out of every wait.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly TempFolder _folder = new();
    private readonly List<BackgroundProcess> _agents = [];
    private Dictionary<string, string> _environment = [];
    private TestNamespace? _tenant;
    private Task? _starting;
    private string _upstream = "";

    internal Kubectl Kubectl => pico.Kubectl;

    internal CustomerNetwork Customer { get; } = new();

    /// <summary>The namespace of <see cref="Client"/>.</summary>
    internal TestNamespace Tenant => _tenant ?? throw new InvalidOperationException("Await StartAsync first.");

    internal ClientPod Client => new(Tenant);

    /// <summary>Builds all of it at the first call.</summary>
    internal Task StartAsync() => _starting ??= BuildAsync();

    /// <summary>Installs or upgrades the release with the page's values, and more as for <c>--set</c>.</summary>
    internal Task InstallAsync(params IEnumerable<string> values) =>
        pico.InstallFromAsync(_folder.Write("values.yaml", Page.Yaml("values.yaml")), ["server.services.upstream.type=NodePort", .. values]);

    /// <summary>Runs a command on the operator's machine, and returns its output.</summary>
    internal async Task<string> ShellAsync(string command) =>
        (await new Command(Tool.Bash, "-c", command) { Environment = _environment, WorkingDirectory = _folder.Path, Timeout = Patience }.RunAsync()).Succeeded().Text;

    /// <summary>A token that permits these IDs or prefixes.</summary>
    internal Task<string> MintAsync(params IEnumerable<string> endpoints) => ShellAsync($"pico token mint --key keys/pico.key --endpoints '{string.Join(',', endpoints)}'");

    /// <summary>Starts an agent in the customer's network.</summary>
    internal BackgroundProcess StartAgent(string token, params IEnumerable<string> endpoints) =>
        Start($"pico-agent agent --server {_upstream} --token-file {_folder.Write($"{Guid.NewGuid():N}.token", token)} --endpoints '{string.Join(',', endpoints)}'");

    /// <summary>Waits until a resource is ready, and returns it.</summary>
    internal Task<JsonNode> UntilReadyAsync(string name) => Kubectl.UntilAsync($"{name} is ready", Home, $"pep/{name}", Patience, pep => Conditions.IsTrue(pep, "Ready"));

    /// <summary>A ready resource's port at each ready server.</summary>
    internal async Task<string[]> BackendsAsync(string name)
    {
        var port = (await UntilReadyAsync(name))["status"]!["targetPort"];
        string[] backends = [.. (await Kubectl.ListAsync(Home, PicoRelease.ServerPods)).Where(PicoRelease.IsReady).Select(pod => $"{pod["status"]!["podIP"]}:{port}")];
        Assert.NotEmpty(backends);
        return backends;
    }

    /// <summary>Waits until each server and the Service give the answer. DNS and kube-proxy can lag behind the resource's conditions.</summary>
    internal async Task UntilReachedAsync(string name, int port, string protocol, string answer) =>
        await Client.UntilAsync(protocol, answer, [$"{name}.{Home}:{port}", .. await BackendsAsync(name)]);

    /// <summary>Prints a measurement.</summary>
    internal static void Report(string text) => TestContext.Current.SendDiagnosticMessage($"{TestContext.Current.TestMethod?.MethodName}: {text}");

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        await Customer.DisposeAsync();
        _folder.Dispose();
        if (_tenant is null)
            return;
        await _tenant.DisposeAsync();
        // `delete --all` would send a request for each resource. This one can time out half done.
        await Deadline.UntilAsync("the resources are deleted", 2 * Patience, async _ =>
            await Kubectl.FindAsync(Home, "crd/picoendpoints.pico.dev") is null
            || (await Kubectl.TryAsync("delete", "--raw", $"/apis/pico.dev/v1alpha1/namespaces/{Home}/picoendpoints")).ExitCode == 0);
        await pico.ClusterWithoutItAsync();
        await Kubectl.RunAsync("delete", "secret/pico-agent-keys", "--namespace", Home, "--ignore-not-found");
        await Deadline.UntilAsync("the resources' Services and policies are gone", Patience, async _ =>
            (await Kubectl.ListAsync(Home, "services,networkpolicies -l pico.dev/endpoint-uid")).Count == 0);
    }

    private async Task BuildAsync()
    {
        await pico.ClusterWithoutItAsync();
        await Customer.StartAsync();
        _tenant = await TestNamespace.CreateAsync(pico);
        _environment = new(Kubectl.Environment) { ["PATH"] = ProgramFolder.Fill(_folder.File("programs")) };
        await Kubectl.ApplyAsync(Home, $"apiVersion: v1\nkind: Namespace\nmetadata: {{name: {Home}}}");
        await Kubectl.RunAsync("delete", "secret/pico-agent-keys", "--namespace", Home, "--ignore-not-found");

        await ShellAsync(Page.Command("pico token key"));
        await ShellAsync(Page.Command("kubectl create secret"));
        await Task.WhenAll(InstallAsync(), Client.StartAsync());
        var node = (await Kubectl.ListAsync(Home, PicoRelease.ServerPods)).First(PicoRelease.IsReady)["status"]!["hostIP"];
        _upstream = $"ws://{node}:{(await Kubectl.FindAsync(Home, "service/pico-upstream"))!["spec"]!["ports"]![0]!["nodePort"]}";

        await ConnectRecipesAsync();
        await ConnectDatabaseAsync();
    }

    private async Task ConnectDatabaseAsync()
    {
        _folder.Write("database.yaml", Page.Yaml("database.yaml"));
        await ShellAsync(Page.Command("kubectl apply"));
        await ShellAsync(Page.Command("pico token mint"));
        var agent = Page.Command("pico-agent");
        Assert.Contains("wss://agents.example.com ", agent, StringComparison.Ordinal);
        Start(agent.Replace("wss://agents.example.com", _upstream, StringComparison.Ordinal).Replace(":5432", $":{Customer.DatabasePort}", StringComparison.Ordinal));
        await ShellAsync(Page.Command("kubectl wait"));
        await UntilReachedAsync("acme-db", 5432, "postgres", "answer N");
    }

    // The test cluster's own API server plays the customer's.
    private async Task ConnectRecipesAsync()
    {
        var api = new Uri(await Kubectl.RunAsync("config", "view", "--minify", "--output", "jsonpath={.clusters[0].cluster.server}"));
        var addresses = new Dictionary<string, string>
        {
            ["localhost:4000"] = $"localhost:{Customer.WebPort}",
            ["localhost:5000"] = $"localhost:{Customer.GrpcPort}",
            ["localhost:3000"] = $"localhost:{Customer.McpPort}",
            ["kubernetes.default:443"] = $"{api.Host}:{api.Port}",
        };
        await Kubectl.ApplyAsync(Home, string.Join("\n---\n", Page.Recipes.Select(r => Manifests.RemoteEndpoint(r.Id, r.Protocol, r.Port))));
        StartAgent(await MintAsync(Page.Recipes.Select(r => r.Id)), Page.Recipes.Select(recipe =>
        {
            var (shown, real) = addresses.Single(address => recipe.Entry.Contains(address.Key, StringComparison.Ordinal));
            return recipe.Entry.Replace(shown, real, StringComparison.Ordinal);
        }));
    }

    private BackgroundProcess Start(string agent)
    {
        _agents.Add(BackgroundProcess.Start(Tool.Bash.Require(), ["-c", $"cd {_folder.Path} && exec {agent}"], _environment));
        return _agents[^1];
    }
}
