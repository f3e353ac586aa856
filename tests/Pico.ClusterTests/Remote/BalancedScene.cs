using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.ClusterTests.Fixtures;
using Pico.Core.Customers;
using Pico.IntegrationTests.Docs;
using Pico.IntegrationTests.Fixtures;
using static Pico.ClusterTests.Remote.RemoteScene;

namespace Pico.ClusterTests.Remote;

/// <summary>
/// What a reader of docs/production.md and docs/production.md#load-balancers builds, from their values, commands and HAProxy file:
/// servers with a certificate for the public name alone. HAProxy and the customers run on the tests' machine. The cluster is without Pico afterwards.
/// </summary>
internal sealed partial class BalancedScene(PicoRelease pico) : IAsyncDisposable
{
    private const string ProductionPage = "docs/production.md";
    private const string PublicName = "agents.example.com";

    private readonly TempFolder _folder = new();
    private readonly CustomerNetwork _customer = new();
    private readonly List<BackgroundProcess> _agents = [];
    private readonly int _port = Ports.Free();
    private Dictionary<string, string> _environment = [];
    private HAProxy? _balancer;
    private string _balancerFile = "";
    private TestNamespace? _tenant;
    private string _valueFiles = "";

    /// <summary>The namespace of <see cref="Client"/>.</summary>
    public TestNamespace Tenant => _tenant ?? throw new InvalidOperationException("Await StartAsync first.");

    public ClientPod Client => new(Tenant);

    /// <summary>Installs the release, and starts HAProxy, the customers' services and the clients' pod.</summary>
    public async Task StartAsync()
    {
        var kubectl = await pico.ClusterWithoutItAsync();
        _tenant = await TestNamespace.CreateAsync(pico);
        _environment = new(kubectl.Environment) { ["PATH"] = ProgramFolder.Fill(_folder.File("programs")) };
        await kubectl.ApplyAsync(Home, $"apiVersion: v1\nkind: Namespace\nmetadata: {{name: {Home}}}");
        await DeleteSecretsAsync();

        var authority = new TestAuthority("ca");
        authority.WriteTo(_folder);
        var certificate = authority.Issue(PublicName).WriteTo(_folder);
        await ShellAsync($"cp {certificate.Certificate} tls.crt; cp {certificate.Key} tls.key; pico token key --out keys");
        await ShellAsync($"kubectl create secret generic agent-keys --namespace {Home} --from-file keys/pico.pub");
        await ShellAsync(PageCommand("kubectl create secret"));
        await ShellAsync(PageCommand("kubectl create configmap"));
        await ShellAsync(PageCommand("kubectl create configmap").Replace($"--namespace {Home}", $"--namespace {Tenant.Name}", StringComparison.Ordinal));

        var nodes = (await kubectl.RunAsync("get", "nodes", "--output", """jsonpath={..addresses[?(@.type=="InternalIP")].address}""")).Split();
        var production = _folder.Write("values.yaml", Page.Yaml(ProductionPage, "values.yaml"));
        var balancer = Page.Yaml(ProductionPage, "balancer.yaml").Replace("192.0.2.1/", $"{AddressTowards(nodes[0])}/");
        _valueFiles = $"{production},{_folder.Write("balancer.yaml", balancer)}";
        var file = BalancerFile().Match(await File.ReadAllTextAsync(Path.Combine(Repository.Root, ProductionPage))).Groups[1].Value;
        file = NodeAddress().Replace(file, node => nodes[int.Parse(node.Groups[1].Value) % nodes.Length]);
        _balancerFile = file.Replace(":443", $"127.0.0.1:{_port}");
        await Task.WhenAll(UpgradeAsync(), Client.StartAsync(), _customer.StartAsync());
        await RestartBalancerAsync();
    }

    /// <summary>Installs or upgrades the release with the pages' values, and with more as for <c>--set</c>.</summary>
    /// <remarks>No server lingers. The servers request little CPU, so that a small cluster has room for two sets of them and for the load.</remarks>
    public Task UpgradeAsync(params IEnumerable<string> values) => pico.InstallFromAsync(
        _valueFiles,
        [
            "server.sessionGracePeriod=", "server.resources.requests.cpu=100m",
            "auth.agents.keysSecret=agent-keys", "auth.agents.publicKeyEntries={pico.pub}", .. values,
        ]);

    /// <summary>Kills HAProxy, which cuts every tunnel's connection, and starts it again.</summary>
    public async Task RestartBalancerAsync()
    {
        if (_balancer is not null)
            await _balancer.DisposeAsync();
        _balancer = await HAProxy.StartAsync(_balancerFile);
    }

    /// <summary>Runs the page's <c>helm test</c>.</summary>
    public Task TestAsync() => ShellAsync(PageCommand("helm test"));

    /// <summary>Connects a customer that has a record, and gives the record. Its Services are NAME-db and NAME-web.</summary>
    public async Task<JsonNode> ConnectByRecordAsync(string name)
    {
        var secret = CustomerSecret.Create();
        await pico.Kubectl.ApplyAsync(Home, $$"""
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: {{name}}}
            spec:
              credentials: [{sha256: "{{CustomerSecret.Hash(secret)}}"}]
              endpoints: [{name: db, protocol: TCP, port: 5432}, {name: web, port: 80}]
            """);
        StartAgent(name, secret);
        await Client.UntilAsync("postgres", "answer N", $"{name}-db.{Home}:5432");
        await Client.UntilAsync("http", "probe /", $"{name}-web.{Home}:80");
        return await pico.Kubectl.UntilAsync($"{name} is ready", Home, $"pcu/{name}", Patience, pcu => Conditions.IsTrue(pcu, "Ready"));
    }

    /// <summary>Connects an agent whose JWT has the subject <paramref name="name"/>. NAME-db has a Service, and NAME-web only the proxy port.</summary>
    public async Task ConnectByTokenAsync(string name)
    {
        await pico.Kubectl.ApplyAsync(Home, Manifests.RemoteEndpoint($"{name}-db", "TCP", 5432));
        StartAgent(name, await ShellAsync($"pico token mint --key keys/pico.key --subject {name} --endpoints {name}-db,{name}-web"));
        await Client.UntilAsync("postgres", "answer N", $"{name}-db.{Home}:5432");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _agents.Append<IAsyncDisposable?>(_balancer).OfType<IAsyncDisposable>())
            await process.DisposeAsync();
        await _customer.DisposeAsync();
        _folder.Dispose();
        if (_tenant is null)
            return;
        await _tenant.DisposeAsync();
        await pico.Kubectl.RunAsync("delete", "picocustomers,picoendpoints", "--all", "--namespace", Home);
        await pico.ClusterWithoutItAsync();
        await DeleteSecretsAsync();
    }

    private static string PageCommand(string start) =>
        Assert.Single(DocumentedCommand.Of(ProductionPage), command => command.Text.StartsWith(start, StringComparison.Ordinal)).Text;

    // Connecting a UDP socket sends nothing.
    private static IPAddress AddressTowards(string node)
    {
        using var socket = new UdpClient(node, 1);
        return ((IPEndPoint)socket.Client.LocalEndPoint!).Address;
    }

    private void StartAgent(string name, string token) => _agents.Add(PicoProgram.Start(
        "agent", "--server", $"wss://127.0.0.1:{_port}", "--server-tls.server-name", PublicName, "--server-tls.ca-file", _folder.File("ca.pem"),
        "--token-file", _folder.Write($"{name}.token", token), "--name", name,
        "--endpoints", $"{name}-db/tcp://localhost:{_customer.DatabasePort},{name}-web/localhost:{_customer.WebPort}"));

    private async Task<string> ShellAsync(string command) =>
        (await new Command(Tool.Bash, "-ec", command) { Environment = _environment, WorkingDirectory = _folder.Path, Timeout = Patience }.RunAsync())
        .Succeeded().Text;

    private Task<string> DeleteSecretsAsync() =>
        pico.Kubectl.RunAsync("delete", "secret/agent-keys", "secret/agents-tls", "configmap/pico-ca", "--namespace", Home, "--ignore-not-found");

    [GeneratedRegex("^```haproxy\n(.*?)^```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex BalancerFile();

    [GeneratedRegex(@"192\.0\.2\.1(\d)")]
    private static partial Regex NodeAddress();
}
