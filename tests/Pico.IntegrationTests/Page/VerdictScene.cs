using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tunnel.Protocol;

namespace Pico.IntegrationTests.Page;

/// <summary>Two servers and a controller on an API server in memory, with real agents. Each customer has one public entry, <c>web</c>.</summary>
internal sealed class VerdictScene : IAsyncDisposable
{
    public const string Records = "/apis/pico.dev/v1alpha1/namespaces/pico/picocustomers/";
    public const string Endpoints = "/apis/pico.dev/v1alpha1/namespaces/pico/picoendpoints/";

    private readonly TempFolder _folder = new();
    private readonly TokenIssuer _issuer = new("verdicts");
    private readonly CancellationTokenSource _stop = new();
    private readonly DisposableStack _parts = new();
    private readonly List<Task> _running = [];
    private readonly Dictionary<string, string> _secrets = [];
    private readonly HttpClient _http = new();
    private int _servicePort;

    public FakeApiServer Api { get; } = new();

    public List<ServerProcess> Nodes { get; } = [];

    /// <summary>Further options of both servers.</summary>
    public string[] ServerOptions { get; init; } = [];

    /// <summary>A node's list of revoked clients, which is empty. The nodes' lists of revoked agents differ.</summary>
    public string ClientsRevokedFile(int node) => _folder.File($"clients-{node}");

    /// <summary>The second node's proxy port has TLS with a certificate that ends in 10 days.</summary>
    public async Task StartAsync(Surroundings secondNode, Surroundings controller)
    {
        _servicePort = _parts.Add(await WebService.StartAsync(app => app.MapGet("/", () => "fine"))).Port;
        var kubeConfig = _folder.Write("kubeconfig", _parts.Add(await FakeApiPort.StartAsync(Api)).KubeConfig);
        var (first, key) = (Ports.Free(), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        var keys = _folder.Write("keys.json", TokenIssuer.Jwks(_issuer));
        for (var i = 0; i < 2; i++)
        {
            string[] options =
            [
                .. StatusPageTests.Options($"pico-{i}", i == 0 ? first : Ports.Free(), first), "--cluster.key", key, "--kube-config", kubeConfig,
                "--proxy.service-ports", "20000-20009", "--proxy.restart-wait", "0", "--upstream.auth.jwks-file", keys,
                "--upstream.auth.revoked-file", _folder.Write($"revoked-{i}", $"known-at-{i}\n"),
                "--proxy.auth.secret", new('x', 40), "--proxy.open-endpoints", "*", "--proxy.auth.revoked-file", _folder.Write($"clients-{i}", "# nobody\n"),
                .. i == 1 ? EndingCertificate.Options(_folder, "proxy", days: 10) : [], .. ServerOptions,
            ];
            Nodes.Add(_parts.Add(ServerProcess.Launch(ServerAddresses.Free(options), i == 1 ? secondNode : Surroundings.Here, options)));
            await Nodes[i].WaitUntilReadyAsync();
            Api.Put($"/api/v1/namespaces/pico/pods/pico-{i}", Manifests.Parse($$"""
                metadata: {labels: {app: pico, pico.dev/service-ports: 'true'} }
                spec: {containers: [{name: server, ports: [{name: admin, containerPort: {{Nodes[i].Admin.Port}} }]}]}
                status: {phase: Running, podIP: '127.0.0.1', conditions: [{type: Ready, status: 'True'}]}
                """));
        }

        _parts.Add(PicoProgram.Start("controller", controller,
        [
            "--kube-config", kubeConfig, "--namespace", "pico", "--remote.server-labels", "app=pico", "--bind-addr", $"127.0.0.1:{Ports.Free()}",
            "--webhook.bind-addr", $"127.0.0.1:{Ports.Free()}",
        ]));
    }

    /// <summary>Creates or changes a record, and its remote PicoEndpoint. That has no port, which two nodes on one machine could not both open.</summary>
    public void Put(string name, string spec = "", string credential = "")
    {
        var hash = CustomerSecret.Hash(_secrets[name] = _secrets.GetValueOrDefault(name) ?? CustomerSecret.Create());
        var record = Manifests.Parse($"spec: {{credentials: [{{sha256: '{hash}', {credential}}}], endpoints: [{{name: web, public: true}}], {spec}}}");
        record["status"] = Api.Get(Records + name)?["status"]?.DeepClone();
        Api.Put(Records + name, record);
        if (Api.Get($"{Endpoints}{name}-web") is null)
            Api.Put($"{Endpoints}{name}-web", Manifests.Parse($"spec: {{endpointId: {name}-web, remote: {{}}}}"));
    }

    /// <summary>Starts an agent with one tunnel, by default to the second node.</summary>
    public PicoAgent Connect(string name, Uri? server = null, string entry = "web", bool hasService = true, bool byToken = false) =>
        Connect(name, [server ?? Nodes[1].Upstream], entry, hasService ? _servicePort : Ports.Free(), byToken);

    /// <summary>Starts an agent with a tunnel to each node.</summary>
    public PicoAgent ConnectToBoth(string name, int port) => Connect(name, [Nodes[0].Upstream, Nodes[1].Upstream], "web", port, byToken: false);

    private PicoAgent Connect(string name, Uri[] servers, string entry, int port, bool byToken)
    {
        var options = new AgentOptions
        {
            Name = "gateway",
            Token = byToken ? _issuer.Mint(TimeSpan.FromHours(1), $"{name}-{entry}") : _secrets[name],
            Servers = [.. servers],
            Connections = servers.Length,
            Endpoints = [new EndpointSpec { Id = $"{name}-{entry}", Target = new ServiceTarget("127.0.0.1", port) }],
            GracePeriod = TimeSpan.Zero,
        };
        var agent = _parts.Add(new PicoAgent(options, NullLoggerFactory.Instance, TimeProvider.System));
        _running.Add(agent.RunAsync(_stop.Token));
        return agent;
    }

    /// <summary>Starts the agent of other programs, at the first node.</summary>
    public AgentProcess Launch(string name, Surroundings programs) =>
        _parts.Add(AgentProcess.Launch(Nodes[0].Upstream, $"{name}-web/{_servicePort}", programs, "--token-file", _folder.Write(name, _secrets[name])));

    /// <summary>Connects an agent of an older version, at the first node.</summary>
    public async Task ConnectOlderAsync(string name) =>
        _parts.Add(await OlderAgent.ConnectAsync(Nodes[0].Upstream, _secrets[name], ($"{name}-web", EndpointProtocol.Http)));

    /// <summary>A way to the first node on which agents come from 127.0.0.2.</summary>
    public Uri Elsewhere() => _parts.Add(new OtherAddress(Nodes[0].Upstream)).Url;

    /// <summary>Sends a request through the first node.</summary>
    public async Task RequestAsync(string name)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Nodes[0].Proxy) { Headers = { { "x-pico-endpoint", $"{name}-web" } } };
        (await _http.SendAsync(request, TestContext.Current.CancellationToken)).Dispose();
    }

    public async Task<JsonNode> GetAsync(string path, int node = 0) => JsonNode.Parse(await Fixtures.Readiness.GetAsync(new(Nodes[node].Admin, path)))!;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _parts.DisposeAsync();
        _stop.Dispose();
        _http.Dispose();
        _issuer.Dispose();
        _folder.Dispose();
        Api.Dispose();
    }
}
