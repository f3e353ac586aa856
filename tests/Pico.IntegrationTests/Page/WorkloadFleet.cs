using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.IntegrationTests.Fixtures;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.IntegrationTests.Page;

/// <summary>Server processes that read PicoWorkloadClusters from an API server in memory, and the clusters' real agents.</summary>
internal sealed class WorkloadFleet : IAsyncDisposable
{
    public const string Resources = "/apis/pico.dev/v1alpha1/namespaces/pico/picoworkloadclusters/";
    private const string PublicName = "agents.example.com";

    private readonly TempFolder _folder = new();
    private readonly DisposableStack _parts = new();
    private readonly Dictionary<string, Accounts> _keys = [];
    private readonly List<(string Cluster, CancellationTokenSource Stop, Task Running)> _agents = [];
    private int _servicePort;
    private string? _certificate;

    public FakeApiServer Api { get; } = new();

    public List<ServerProcess> Servers { get; } = [];

    /// <summary>
    /// Agents connect with TLS to a public name, through relays whose PROXY protocol headers give each of up to ten clusters a documentation address.
    /// </summary>
    public bool HasPublicAddresses { get; init; }

    /// <summary>Creates or changes a cluster that has its own key, and may register <c>catalog</c> and <c>NAME-*</c>.</summary>
    public void Apply(string name, bool isSuspended = false, string? jwks = null)
    {
        _keys.TryAdd(name, new Accounts(name));
        var resource = Manifests.Parse($"spec: {{namespaces: {{'*': [catalog, '{name}-*']}}}}");
        resource["spec"]!["jwks"] = jwks ?? _keys[name].Jwks;
        resource["spec"]!["suspended"] = isSuspended;
        resource["status"] = Api.Get(Resources + name)?["status"]?.DeepClone();
        Api.Put(Resources + name, resource);
    }

    public async Task StartAsync(int servers)
    {
        _servicePort = _parts.Add(await WebService.StartAsync(app => app.MapGet("/", () => "fine"))).Port;
        var kubeConfig = _folder.Write("kubeconfig", _parts.Add(await FakeApiPort.StartAsync(Api)).KubeConfig);
        var (first, key) = (Ports.Free(), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        var trust = HasPublicAddresses ? PublishUpstreamPort() : [];
        for (var i = 0; i < servers; i++)
        {
            string[] options =
            [
                .. StatusPageTests.Options($"pico-{i}", i == 0 ? first : Ports.Free(), first), "--cluster.key", key, "--kube-config", kubeConfig,
                "--proxy.service-ports", "20000-20009", "--upstream.auth.secret", key, .. trust,
            ];
            Servers.Add(_parts.Add(await ServerProcess.StartAsync(options)));
            Api.Put($"/api/v1/namespaces/pico/pods/pico-{i}", Manifests.Parse($$"""
                metadata: {labels: {app: pico, pico.dev/service-ports: 'true'} }
                spec: {containers: [{name: server, ports: [{name: admin, containerPort: {{Servers[i].Admin.Port}} }]}]}
                status: {phase: Running, podIP: '127.0.0.1', conditions: [{type: Ready, status: 'True'}]}
                """));
        }
    }

    public void StartController() => _parts.Add(PicoProgram.Start(
        "controller", "--kube-config", _folder.File("kubeconfig"), "--namespace", "pico", "--remote.server-labels", "app=pico",
        "--bind-addr", $"127.0.0.1:{Ports.Free()}", "--webhook.bind-addr", $"127.0.0.1:{Ports.Free()}"));

    /// <summary>Starts a pod's agent in this process, with tunnels to two servers.</summary>
    public Task ConnectAsync(string cluster, string pod, string endpoint, string @namespace = "shop")
    {
        var options = new AgentOptions
        {
            Name = pod,
            Token = TokenOf(cluster, @namespace),
            Servers = [Route(cluster, _agents.Count), Route(cluster, _agents.Count + 1)],
            ServerTls = _certificate is null ? new() : new() { CaFile = _certificate, ServerName = PublicName },
            Endpoints = [new EndpointSpec { Id = endpoint, Target = new ServiceTarget("127.0.0.1", _servicePort) }],
            GracePeriod = TimeSpan.FromSeconds(1),
        };
        var agent = _parts.Add(new PicoAgent(options, NullLoggerFactory.Instance, TimeProvider.System));
        var stop = new CancellationTokenSource();
        _agents.Add((cluster, stop, agent.RunAsync(stop.Token)));
        return agent.WhenReady.WaitAsync(BackgroundProcess.StartPatience, TestContext.Current.CancellationToken);
    }

    /// <summary>Starts an agent of <c>catalog</c> and <c>NAME-web</c> as a process, at the last server.</summary>
    public BackgroundProcess Launch(string cluster) => _parts.Add(AgentProcess.Launch(
        Servers[^1].Upstream, $"catalog/{_servicePort},{cluster}-web/{_servicePort}", "--token", TokenOf(cluster, "shop"))).Process;

    /// <summary>Stops a cluster's agents in this process.</summary>
    public async Task StopAsync(string cluster)
    {
        foreach (var (_, stop, running) in _agents.FindAll(agent => agent.Cluster == cluster))
        {
            await stop.CancelAsync();
            await running;
        }
    }

    /// <summary>Asks the first server.</summary>
    public async Task<JsonNode> GetAsync(string path) => JsonNode.Parse(await Fixtures.Readiness.GetAsync(new(Servers[0].Admin, path)))!;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_keys.Keys.Select(StopAsync)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _parts.DisposeAsync();
        _agents.ForEach(agent => agent.Stop.Dispose());
        _folder.Dispose();
        Api.Dispose();
    }

    private string[] PublishUpstreamPort()
    {
        var tls = new TestCertificate(PublicName) { Hosts = [PublicName], IsAuthority = true, NotAfter = TestCertificate.InDays(365) }.Sign().WriteTo(_folder);
        _certificate = tls.Certificate;
        return
        [
            "--upstream.proxy-protocol", "--upstream.trusted-proxies", "127.0.0.1",
            "--upstream.tls.certificate-file", tls.Certificate, "--upstream.tls.key-file", tls.Key,
        ];
    }

    private Uri Route(string cluster, int turn)
    {
        var upstream = Servers[turn % Servers.Count].Upstream;
        if (!HasPublicAddresses)
            return upstream;
        var header = $"PROXY TCP4 203.0.113.{17 + (23 * _keys.Keys.ToList().IndexOf(cluster))} 127.0.0.1 {49152 + _parts.Parts.Count} {upstream.Port}\r\n";
        var relay = _parts.Add(new TcpRelay(upstream.Port) { Preamble = Encoding.ASCII.GetBytes(header) });
        return new UriBuilder(upstream) { Scheme = "wss", Port = relay.Port }.Uri;
    }

    private string TokenOf(string cluster, string @namespace) => _keys[cluster].Token(TimeProvider.System.GetUtcNow(), @namespace);
}
