using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Remote;

/// <summary>
/// What a reader of <see cref="Page"/> builds: a release, and outside the cluster the customers acme, with a record, and globex, with a JWT.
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
    private Dictionary<string, string> _addresses = [];

    internal Kubectl Kubectl => pico.Kubectl;

    /// <summary>Where agents connect.</summary>
    internal string Upstream { get; private set; } = "";

    internal PicoRelease Release => pico;

    internal CustomerNetwork Customer { get; } = new();

    /// <summary>The namespace of <see cref="Client"/>.</summary>
    internal TestNamespace Tenant => _tenant ?? throw new InvalidOperationException("Await StartAsync first.");

    internal ClientPod Client => new(Tenant);

    /// <summary>Builds all of it at the first call.</summary>
    internal Task StartAsync() => _starting ??= BuildAsync();

    /// <summary>Installs or upgrades the release with the page's values, and more as for <c>--set</c>.</summary>
    internal Task InstallAsync(params IEnumerable<string> values) =>
        pico.InstallFromAsync(_folder.Write("values.yaml", Page.Yaml("docs/production.md", "ingress.yaml") + Page.Yaml("keys.yaml")),
            ["server.services.upstream.type=NodePort", .. values]);

    /// <summary>Runs a command on the operator's machine, and returns its output.</summary>
    internal async Task<string> ShellAsync(string command) =>
        (await new Command(Tool.Bash, "-o", "pipefail", "-c", command) { Environment = _environment, WorkingDirectory = _folder.Path, Timeout = Patience }
            .RunAsync()).Succeeded().Text;

    /// <summary>A token that permits these IDs or prefixes.</summary>
    internal Task<string> MintAsync(params IEnumerable<string> endpoints) =>
        ShellAsync($"pico token mint --key keys/agents.key --endpoints '{string.Join(',', endpoints)}'");

    /// <summary>Starts an agent in the customer's network.</summary>
    internal BackgroundProcess StartAgent(string token, params IEnumerable<string> endpoints) =>
        Start($"pico-agent agent --server {Upstream} --token-file {_folder.Write($"{Guid.NewGuid():N}.token", token)} --endpoints '{string.Join(',', endpoints)}'");

    /// <summary>Invites a customer with the page's command, for <see cref="Tenant"/> and with more endpoints. Its file is then CUSTOMER.yaml.</summary>
    internal Task InviteAsync(string customer, params IEnumerable<string> endpoints) => ShellAsync(
        Page.Command("pico invite acme db/tcp://localhost:5432 --server", customer)
            .Replace("--from shop", $"--from {Tenant.Name}", StringComparison.Ordinal)
            .Replace(" --server", $" {string.Join(' ', endpoints.Select(e => $"'{e}'"))} --server", StringComparison.Ordinal));

    /// <summary>Starts an agent with the file of an invitation. After <paramref name="edit"/>, it gets this scene's addresses.</summary>
    internal BackgroundProcess StartInvited(string name, Func<string, string>? edit = null)
    {
        var (text, copy) = (File.ReadAllText(_folder.File($"{name}.yaml")), Guid.NewGuid().ToString("N"));
        _folder.Write($"{copy}.yaml", Localize(edit?.Invoke(text) ?? text));
        return Start(Page.Command("pico-agent agent --config", copy));
    }

    /// <summary>Waits until a customer's condition Ready has this reason, and returns the resource.</summary>
    internal Task<JsonNode> UntilCustomerAsync(string name, string reason = "Ready") =>
        Kubectl.UntilAsync($"{name} is {reason}", Home, $"pcu/{name}", Patience, pcu => (string?)Conditions.Find(pcu, "Ready")?["reason"] == reason);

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

    /// <summary>Deletes the resources of a kind. <c>delete --all</c> would send a request for each. This one can time out half done.</summary>
    internal Task DeleteAllAsync(string plural, string selector = "") => Eventually.TrueAsync($"the {plural} are deleted", 2 * Patience, async _ =>
        await Kubectl.FindAsync(Home, $"crd/{plural}.pico.dev") is null
        || (await Kubectl.TryAsync("delete", "--raw", $"/apis/pico.dev/v1alpha1/namespaces/{Home}/{plural}?labelSelector={selector}")).ExitCode == 0);

    public async ValueTask DisposeAsync()
    {
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        await Customer.DisposeAsync();
        _folder.Dispose();
        if (_tenant is null)
            return;
        await _tenant.DisposeAsync();
        await DeleteAllAsync("picocustomers");
        await DeleteAllAsync("picoendpoints");
        await pico.ClusterWithoutItAsync();
        await Kubectl.RunAsync("delete", "secret/pico-agent-keys", "--namespace", Home, "--ignore-not-found");
        await Kubectl.UntilGoneAsync(Home, "services -l pico.dev/endpoint-uid", Patience);
        await Kubectl.UntilGoneAsync(Home, "networkpolicies -l pico.dev/endpoint-uid", Patience);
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
        await ShellAsync(Page.Command("kubectl create secret generic pico-agent-keys"));
        await Task.WhenAll(InstallAsync(), Client.StartAsync());
        var node = (await Kubectl.ListAsync(Home, PicoRelease.ServerPods)).First(PicoRelease.IsReady)["status"]!["hostIP"];
        Upstream = $"ws://{node}:{(await Kubectl.FindAsync(Home, "service/pico-upstream"))!["spec"]!["ports"]![0]!["nodePort"]}";

        // The test cluster's own API server plays the customer's.
        var api = new Uri(await Kubectl.RunAsync("config", "view", "--minify", "--output", "jsonpath={.clusters[0].cluster.server}"));
        _addresses = new()
        {
            ["wss://agents.example.com"] = Upstream,
            ["localhost:5432"] = $"localhost:{Customer.DatabasePort}",
            ["localhost:4000"] = $"localhost:{Customer.WebPort}",
            ["localhost:5000"] = $"localhost:{Customer.GrpcPort}",
            ["localhost:3000"] = $"localhost:{Customer.McpPort}",
            ["kubernetes.default:443"] = $"{api.Host}:{api.Port}",
        };
        await Task.WhenAll(ConnectByRecordAsync(), ConnectByTokenAsync());
    }

    private async Task ConnectByRecordAsync()
    {
        await InviteAsync("acme", Page.Recipes);
        StartInvited("acme");
        await ShellAsync(Page.Command("kubectl wait picocustomer"));
        await UntilReachedAsync("acme-db", 5432, "postgres", "answer N");
    }

    private async Task ConnectByTokenAsync()
    {
        _folder.Write("database.yaml", Page.Yaml("database.yaml"));
        await ShellAsync(Page.Command("kubectl apply --filename database"));
        await ShellAsync(Page.Command("pico token mint"));
        Start(Localize(Page.Command("pico-agent agent --server")));
        await UntilReachedAsync("globex-db", 5432, "postgres", "answer N");
    }

    // In one pass, since a real port can begin like one of the page.
    private string Localize(string text) =>
        Regex.Replace(text, $@"({string.Join('|', _addresses.Keys.Select(Regex.Escape))})\b", shown => _addresses[shown.Value]);

    private BackgroundProcess Start(string agent)
    {
        _agents.Add(BackgroundProcess.Start(Tool.Bash.Require(), ["-c", $"cd {_folder.Path} && exec {agent}"], _environment));
        return _agents[^1];
    }
}
