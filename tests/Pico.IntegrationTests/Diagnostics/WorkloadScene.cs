using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Metrics;
using Pico.IntegrationTests.Page;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.IntegrationTests.Diagnostics;

/// <summary>
/// One application, exposed in each of four ways. Servers, agents, the controller and Prometheus are real processes.
/// The API server is in memory, so this scene does the work of the kubelet and of Kubernetes' own controllers.
/// <code>
///   client ─▶ pico-0 (─▶ pico-1) ◀─ an agent for each kind ─▶ application
/// </code>
/// </summary>
internal sealed class WorkloadScene : IAsyncDisposable
{
    public const string Endpoints = "/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/";

    private const string Deployments = "/apis/apps/v1/namespaces/shop/deployments/";
    private const string Inject = "pico.dev/inject: 'true'";
    private const int Sigterm = 15;

    private readonly TempFolder _folder = new();
    private readonly TokenIssuer _issuer = new("workloads");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly DisposableStack _started = new();
    private readonly List<ServerProcess> _nodes = [];
    private readonly int _applicationPort = Ports.Free();
    private int _exposedPort;
    private WebService? _application;

    /// <summary>The kinds of endpoint, which are also their IDs.</summary>
    public static IReadOnlyList<string> Kinds { get; } = ["annotated", "selector", "serviceref", "jwt"];

    public FakeApiServer Api { get; } = new();

    /// <summary>The node that clients and operators use.</summary>
    public ServerProcess Node => _nodes[0];

    public PrometheusProcess Prometheus { get; private set; } = null!;

    /// <summary>All agents that have run, by <c>KIND-REVISION</c>. That is also the name of an agent's pod.</summary>
    public Dictionary<string, BackgroundProcess> Agents { get; } = [];

    /// <summary>Starts all of it. The pods are of revision 1, and have been Ready for long.</summary>
    public async Task StartAsync(bool hasWrongPort)
    {
        _exposedPort = hasWrongPort ? Ports.Free() : _applicationPort;
        await StartApplicationAsync();
        Api.Put("/api/v1/namespaces/shop/services/web", Manifests.Parse($"spec: {{selector: {{app: web}}, ports: [{{port: {_exposedPort}}}]}}"));
        Api.Put(Endpoints + "selector", Manifests.ForPods("selector", "selector", _exposedPort));
        Api.Put(Endpoints + "serviceref", Manifests.ForService("serviceref", "web", $"{_exposedPort}"));
        Scale(1);
        var controller = _started.Add(PicoProgram.Start(
            "controller", "--kube-config", _folder.Write("kubeconfig", _started.Add(await FakeApiPort.StartAsync(Api)).KubeConfig), "--namespace", "pico",
            "--bind-addr", $"127.0.0.1:{Ports.Free()}", "--webhook.bind-addr", $"127.0.0.1:{Ports.Free()}"));
        await StartNodesAsync();
        await controller.WaitUntilAsync(
            "it has configured the agents", _ => Task.FromResult(Gateway is not null && ConfigMap is not null), BackgroundProcess.StartPatience);
        await StartAgentsAsync(revision: 1, TimeProvider.System.GetUtcNow().AddHours(-1));
    }

    public async Task StartApplicationAsync() => _application = await WebService.StartAsync(app => app.MapGet("/", () => "fine"), port: _applicationPort);

    public async Task StopApplicationAsync()
    {
        if (_application is not null)
            await _application.DisposeAsync();
        _application = null;
    }

    /// <summary>Sets the replicas of the selected Deployment, and whether the Service has a ready pod.</summary>
    public void Scale(int replicas)
    {
        var template = $"metadata: {{labels: {{app: selector}}, annotations: {{ {Inject} }} }}";
        Api.Put(Deployments + "web", Manifests.Parse($"spec: {{replicas: {replicas}, template: {{ {template} }} }}"));
        Api.Put("/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices/web", Manifests.Slice("web", isReady: replicas > 0));
    }

    /// <summary>Starts one more agent of each kind, and waits until the clients' node and the controller know them.</summary>
    public async Task StartAgentsAsync(int revision, DateTimeOffset readySince)
    {
        await Task.WhenAll(Kinds.Select(kind => StartAgentAsync(kind, $"{kind}-{revision}", readySince)));
        await Eventually.TrueAsync("all agents are known", BackgroundProcess.StartPatience, async _ =>
        {
            var endpoints = JsonNode.Parse(await Readiness.GetAsync(new(Node.Admin, "/status/endpoints")))!["items"]!.AsArray();
            var ready = _exposedPort == _applicationPort ? revision : 0;
            return endpoints.Count(endpoint => (int)endpoint!["upstreamCount"]! == revision) == Kinds.Count
                && Api.Objects(Endpoints).All(resource => (string?)resource["status"]?["agents"] == $"{ready}/{revision}");
        });
    }

    /// <summary>Stops an agent, and deletes its pod.</summary>
    public async Task StopAgentAsync(string name)
    {
        if (Api.Get(InjectedPods.Path + name) is { } pod)
        {
            pod["metadata"]!["deletionTimestamp"] = $"{TimeProvider.System.GetUtcNow().UtcDateTime:s}Z";
            Api.Put(InjectedPods.Path + name, pod);
        }

        Agents[name].Signal(Sigterm);
        await Agents[name].WaitForExitAsync(BackgroundProcess.StartPatience);
        Api.Remove(InjectedPods.Path + name);
    }

    /// <summary>Sends one request to each kind, and checks the responses' status.</summary>
    public Task RequestAllAsync(int expected) => Task.WhenAll(Kinds.Select(async kind =>
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Node.Proxy) { Headers = { { "x-pico-endpoint", kind } } };
        using var response = await _http.SendAsync(request, TestContext.Current.CancellationToken);
        Assert.Equal((kind, expected), (kind, (int)response.StatusCode));
    }));

    public async ValueTask DisposeAsync()
    {
        await _started.DisposeAsync();
        await StopApplicationAsync();
        _http.Dispose();
        _issuer.Dispose();
        _folder.Dispose();
        Api.Dispose();
    }

    private JsonObject? Gateway => Api.Get(Deployments + "pico-agent-serviceref");

    private JsonObject? ConfigMap => Api.Get("/api/v1/namespaces/shop/configmaps/pico-agent-endpoints");

    private async Task StartNodesAsync()
    {
        int[] gossip = [Ports.Free(), Ports.Free()];
        string[] shared =
        [
            "--upstream.auth.jwks-file", _folder.Write("keys.json", TokenIssuer.Jwks(_issuer)),
            "--cluster.key", Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)),
        ];
        foreach (var (index, port) in gossip.Index())
            _nodes.Add(_started.Add(await ServerProcess.StartAsync([.. StatusPageTests.Options($"pico-{index}", port, gossip[0]), .. shared])));
        var rules = await File.ReadAllTextAsync(Alerts.File, TestContext.Current.CancellationToken);
        Prometheus = _started.Add(await PrometheusProcess.StartAsync([("pico", [.. _nodes.Select(node => node.Admin.Authority)])], rules));
    }

    private async Task StartAgentAsync(string kind, string name, DateTimeOffset readySince)
    {
        var port = Ports.Free();
        var node = kind is "annotated" or "jwt" ? _nodes[1] : Node; // evenly, so that no tunnel is rebalanced
        string[] common =
        [
            "--server", $"{node.Upstream}", "--connections", "1", "--bind-addr", $"127.0.0.1:{port}", "--log.level", "warn",
            "--token-file", _folder.Write($"{name}.token", _issuer.Mint(TimeSpan.FromHours(1), kind)),
        ];
        var agent = _started.Add(PicoProgram.Start("agent", [.. common, .. OptionsOf(kind, name)]));
        Agents[name] = agent;
        await agent.WaitUntilAsync("it is ready", token => Readiness.IsOkAsync(new($"http://127.0.0.1:{port}/ready"), token), BackgroundProcess.StartPatience);
        if (kind != "jwt")
            Api.Put(InjectedPods.Path + name, PodOf(kind, port).Ready(readySince));
    }

    // The annotated pod's volume is empty, as in a namespace without PicoEndpoints. Loopback stands in for the Service's address.
    private string[] OptionsOf(string kind, string name)
    {
        string[] exposed = ["--endpoints", $"{kind}/{_exposedPort}"];
        string[] volumes = ["--pod-labels-file", _folder.Write($"{name}.labels", $"app=\"{kind}\""), "--endpoints-file"];
        return kind switch
        {
            "annotated" => [.. exposed, .. volumes, _folder.File("endpoints.yaml")],
            "selector" => [.. volumes, _folder.Write($"{name}.yaml", (string)ConfigMap!["data"]!["endpoints.yaml"]!)],
            _ => exposed,
        };
    }

    private JsonObject PodOf(string kind, int agentPort)
    {
        if (kind != "serviceref")
            return InjectedPods.Create(kind, kind == "selector" ? Inject : $"pico.dev/endpoints: {kind}/{_exposedPort}", agentPort);
        var pod = Gateway!["spec"]!["template"]!.DeepClone().AsObject();
        pod["spec"]!["containers"]![0]!["ports"]![0]!["containerPort"] = agentPort;
        return pod;
    }
}
