using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.IntegrationTests.Metrics;

/// <summary>
/// Everything that Pico runs, real processes all of them, watched by a real Prometheus from before their start, and troubled in every way that a dashboard or an alert is to show:
/// <code>
///   Prometheus ─▶ three nodes (the second drains, the third is killed), a neglected fourth that finds nobody
///              ─▶ an agent of whose endpoints some are broken, one whose tunnels are lost when it is killed, one that loses its only node, two clones
///              ─▶ a controller that leads at an API server in memory, one that reaches none
///              ─▶ a single server with five customers, of which the only connected one loses its endpoints
/// </code>
/// </summary>
public sealed class MonitoredDeployment : IAsyncLifetime
{
    // A dozen processes start at once.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private const int Sigkill = 9;
    private const int Sigterm = 15;

    private readonly TempFolder _folder = new();
    private readonly DisposableStack _started = new();
    private readonly FakeApiServer _api = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private TroubledTraffic? _traffic;

    /// <summary>Asks them all.</summary>
    internal PrometheusProcess Prometheus { get; private set; } = null!;

    /// <summary>The pages of a server, an agent and a controller that run well.</summary>
    internal IReadOnlyList<Uri> Pages { get; private set; } = [];

    public async ValueTask InitializeAsync()
    {
        if (!Tool.Prometheus.IsInstalled)
            return; // the tests say so
        string[] hosts = ["127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4"];
        var (proxy, upstream, admin, gossip, tls) = (Ports.Free(), Ports.Free(), Ports.Free(), Ports.Free(), Ports.Free());
        var agents = Enumerable.Range(0, 4).Select(_ => Ports.Free()).ToArray();
        var controllers = Enumerable.Range(0, 2).Select(_ => Ports.Free()).ToArray();
        var webhook = Ports.Free();
        var fleet = ServerAddresses.Of(hosts[0], Ports.Free(), Ports.Free(), Ports.Free());
        Prometheus = await PrometheusProcess.StartAsync(
            [
                ("pico-server", [.. hosts.Select(h => $"{h}:{admin}")]),
                ("pico-fleet", [fleet.Admin.Authority]),
                ("pico-agent", [.. agents.Select(p => $"127.0.0.1:{p}")]),
                ("pico-controller", [$"127.0.0.1:{controllers[0]}"]),
                ("pico-controller-alone", [$"127.0.0.1:{controllers[1]}"]),
            ],
            Alerts.Impatient());
        _started.Add(Prometheus);
        Assert.Equal(Alerts.Names.Count, Alerts.Names.Distinct().Count());

        using var issuer = new TokenIssuer("agents");
        var keys = _folder.Write("jwks.json", TokenIssuer.Jwks(issuer));
        var secret = CustomerSecret.Create();
        var customers = _folder.Write("customers.yaml", $$"""
            {apiVersion: pico.dev/v1alpha1, kind: PicoCustomer, metadata: {name: quiet}, spec: {endpoints: [{name: db}] } }
            ---
            {apiVersion: pico.dev/v1alpha1, kind: PicoCustomer, metadata: {name: twin},
              spec: {credentials: [{sha256: '{{CustomerSecret.Hash(secret)}}', expires: '{{TimeProvider.System.GetUtcNow().AddDays(1):s}}Z'}],
                endpoints: [{name: web}] } }
            """);
        using var store = new TokenIssuer("store");
        using var rekeyed = new TokenIssuer("rekeyed");
        var clusters = $$"""
            [{"name": "store", "jwks-file": "{{_folder.Write("store.json", TokenIssuer.Jwks(store))}}", "namespaces": {"shop": ["obs-web"]} },
             {"name": "rekeyed", "jwks-file": "{{_folder.Write("rekeyed.json", TokenIssuer.Jwks(rekeyed))}}", "namespaces": {"shop": ["obs-web"]} },
             {"name": "keyless", "jwks-file": "{{_folder.File("missing.json")}}", "namespaces": {"shop": ["obs-web"]} }]
            """;
        string[] neglect =
        [
            .. EndingCertificate.Options(_folder, "proxy", days: -1), .. EndingCertificate.Options(_folder, "upstream", days: 5),
            "--upstream.auth.revoked-file", _folder.Write("revoked", "only-here\n"),
        ];
        var key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        var nodes = hosts.Select((host, i) => _started.Add(ServerProcess.Launch(
            ServerAddresses.Of(host, proxy, upstream, admin),
            new Surroundings { Host = host },
            ["--node-id", $"node-{i + 1}", "--cluster.bind-addr", $"{host}:{gossip}", "--cluster.key", key, "--upstream.auth.jwks-file", keys, "--proxy.max-request-head-size", "8KiB",
            "--upstream.auth.customers-file", customers, "--upstream.auth.issuers", clusters,
            "--grace-period", "10m", "--proxy.restart-wait", "0", "--cluster.zone", "here", "--proxy.tls-passthrough-bind-addr", $"{host}:{tls}",
            .. i < 3 ? new[] { "--cluster.join", $"{hosts[0]}:{gossip}" }
                : ["--cluster.join", $"127.0.0.5:{gossip}", "--cluster.join-timeout", "1h", .. neglect]]))).ToArray();
        await StartControllersAsync(controllers, webhook);
        await WaitForAsync("three nodes are a cluster", "sum(pico_node_ready) == 3 and sum(pico_cluster_peers == 2) == 6");

        var token = issuer.Mint(TimeSpan.FromHours(1), "obs-*");
        var (dead, flappy) = (Ports.Free(), Ports.Free());
        var web = _started.Add(await WebService.StartAsync(Map));
        var tcp = _started.Add(RawService.Start(static connection => connection.ReadHeadAsync()));
        var silent = _started.Add(RawService.Start(ListenAsync));
        var endpoints = string.Join(',',
            $"obs-web/http://127.0.0.1:{web.Port}", $"obs-down/http://127.0.0.1:{web.Port}", $"obs-sick/http://127.0.0.1:{web.Port}?health=/broken&health-interval=1s",
            $"obs-dead/http://127.0.0.1:{dead}", $"obs-flappy/http://127.0.0.1:{flappy}", $"obs-tcp/tcp://127.0.0.1:{tcp.Port}", $"forbidden/http://127.0.0.1:{web.Port}");
        _started.Add(Agent(agents[0], nodes[0].Upstream, endpoints, "--connections", "1", "--token", token));
        var lost = _started.Add(Agent(
            agents[1], nodes[1].Upstream, $"obs-dead/http://127.0.0.1:{dead},obs-held/tcp://127.0.0.1:{silent.Port}",
            "--connections", "4", "--token", token, "--reconnect.min-delay", "100ms", "--reconnect.max-delay", "200ms"));
        _started.Add(Agent(agents[2], nodes[2].Upstream, $"obs-web/http://127.0.0.1:{web.Port}", "--connections", "2", "--token", token));
        await WaitForAsync("everything is registered", $"min(pico_agent_registrations{{instance=\"127.0.0.1:{agents[0]}\"}} == 5) and on () sum(pico_tunnels{{instance=\"{hosts[1]}:{admin}\"}}) == 4 and on () sum(pico_tunnels{{instance=\"{hosts[2]}:{admin}\"}}) >= 1");

        _traffic = new TroubledTraffic(new(nodes, new IPEndPoint(IPAddress.Loopback, gossip), new IPEndPoint(IPAddress.Loopback, tls), $"127.0.0.1:{webhook}"));
        _traffic.Start();
        Pages = [new(nodes[0].Admin, "/metrics"), new($"http://127.0.0.1:{agents[0]}/metrics"), new($"http://127.0.0.1:{controllers[0]}/metrics")];
        await WaitForAsync("an upstream is left out", "sum(pico_upstream_ejections_total{endpoint=\"obs-flappy\"}) > 0");
        _started.Add(RawService.Start(Answer, flappy));
        await WaitForAsync("streams are refused to other nodes", "sum(pico_relays_refused_total) > 0 and sum(pico_request_retries_total) > 0");
        await WaitForAsync("a connection can be cut", "pico_endpoint_in_flight{endpoint=\"obs-held\"} > 0");

        nodes[2].Process.Signal(Sigkill);
        lost.Signal(Sigkill);
        await WaitForAsync("the node and the tunnels are missed", "sum(pico_events_total{kind=\"node_failed\"}) > 0 and sum(pico_events_total{kind=\"agent_lost\"}) >= 4");
        _ = HangAsync(nodes[1].Proxy);
        await WaitForAsync("something is under way at the node", $"max_over_time(pico_endpoint_in_flight{{instance=\"{hosts[1]}:{admin}\", endpoint=\"obs-web\"}}[5s]) > 0");
        nodes[1].Process.Signal(Sigterm);

        // These come last: while they start, the cluster would even out the tunnels that are counted above.
        // Their second tunnels are refused at first, by the one node that stays.
        foreach (var server in new[] { nodes[0].Upstream, _started.Add(new OtherAddress(nodes[0].Upstream)).Url })
            _started.Add(Agent(Ports.Free(), server, $"twin-web/http://127.0.0.1:{web.Port}", "--connections", "2", "--token", secret));

        // The second node takes its series with it when its drain is over, which may be before a dashboard is tested.
        var port = Ports.Free();
        var guest = _started.Add(Agent(port, nodes[0].Upstream, $"obs-web/http://127.0.0.1:{web.Port}", "--connections", "1", "--token", token));
        await guest.WaitUntilAsync("it is ready", cancel => Readiness.IsOkAsync(new($"http://127.0.0.1:{port}/ready"), cancel), Patience);
        guest.Signal(Sigterm);

        // Nobody renews the token of this workload cluster's only agent.
        var ending = store.MintForAccount("shop", "web", lifetime: TimeSpan.FromSeconds(10));
        _started.Add(Agent(agents[3], nodes[0].Upstream, $"obs-web/http://127.0.0.1:{web.Port}", "--connections", "1", "--token", ending));

        await SignWithUnknownKeyAsync(rekeyed, nodes[0].Upstream, web.Port);
        await WaitForAsync("the fourth node has read its list", $"pico_node_info{{instance=\"{hosts[3]}:{admin}\"}}");
        File.Delete(_folder.File("revoked"));
        await LoseFleetAsync(fleet, web.Port);
    }

    public async ValueTask DisposeAsync()
    {
        if (_traffic is not null)
            await _traffic.DisposeAsync();
        _http.Dispose();
        _api.Dispose();
        await _started.DisposeAsync();
        _folder.Dispose();
    }

    private static void Map(WebApplication web)
    {
        web.MapGet("/", () => "ok");
        web.MapGet("/broken", () => Results.StatusCode(500));
        web.MapGet("/slow", async (CancellationToken gone) =>
        {
            await Task.Delay(TimeSpan.FromSeconds(3), TimeProvider.System, gone);
            return "at last";
        });
        web.MapGet("/hang", (CancellationToken gone) => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, gone));
    }

    private static async Task Answer(RawConnection connection)
    {
        while (true)
        {
            await connection.ReadHeadAsync();
            await connection.SendAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        }
    }

    private static async Task ListenAsync(RawConnection connection)
    {
        while (true)
            await connection.ReadPatientlyAsync();
    }

    private static BackgroundProcess Agent(int port, Uri server, string endpoints, params string[] options) =>
        PicoProgram.Start("agent", ["--endpoints", endpoints, "--server", server.GetLeftPart(UriPartial.Authority), "--bind-addr", $"127.0.0.1:{port}", .. options]);

    private async Task SignWithUnknownKeyAsync(TokenIssuer cluster, Uri server, int service)
    {
        var file = _folder.Write("rekeyed.token", cluster.MintForAccount("shop", "web"));
        var agent = _started.Add(Agent(Ports.Free(), server, $"obs-web/http://127.0.0.1:{service}", "--connections", "1", "--token-file", file));
        await agent.WaitUntilAsync("it has a tunnel", _ => Task.FromResult(agent.Log.Contains("is up", StringComparison.Ordinal)), Patience);
        using var unknown = new TokenIssuer("unknown");
        File.Move(_folder.Write("rekeyed.new", unknown.MintForAccount("shop", "web")), file, overwrite: true);
    }

    private async Task LoseFleetAsync(ServerAddresses addresses, int service)
    {
        var secret = CustomerSecret.Create();
        var records = Enumerable.Range(1, 5).Select(number => $$"""
            {apiVersion: pico.dev/v1alpha1, kind: PicoCustomer, metadata: {name: site-{{number}} },
              spec: {credentials: [{sha256: '{{CustomerSecret.Hash(number == 1 ? secret : CustomerSecret.Create())}}'}], endpoints: [{name: a}, {name: b}] } }

            """);
        var file = _folder.Write("fleet.yaml", string.Join("---\n", records));
        var server = _started.Add(ServerProcess.Launch(addresses, new Surroundings(), "--upstream.auth.customers-file", file));
        var first = _started.Add(Agent(Ports.Free(), server.Upstream, $"site-1-a/http://127.0.0.1:{service}", "--connections", "1", "--token", secret));
        var second = _started.Add(Agent(Ports.Free(), server.Upstream, $"site-1-b/http://127.0.0.1:{service}", "--connections", "1", "--token", secret));
        await WaitForAsync("the customer is connected", "pico_endpoints{job=\"pico-fleet\"} == 2");
        first.Signal(Sigterm);
        await WaitForAsync("one of its endpoints is missed", "pico_endpoint_problem{job=\"pico-fleet\"}");
        second.Signal(Sigterm);
    }

    private async Task StartControllersAsync(int[] ports, int webhook)
    {
        _api.Put("/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/orders", Manifests.ForPods("orders", "orders"));
        _api.Put("/apis/pico.dev/v1alpha1/namespaces/broken/picoendpoints/billing", Manifests.ForPods("billing", "billing"));
        _api.Put("/api/v1/namespaces/shop/pods/missed", Manifests.Parse("metadata: {annotations: {pico.dev/inject: 'true'}}\nspec: {containers: [{name: a}]}\nstatus: {phase: Running}"));
        _api.Intercept = static request => request.Method != HttpMethod.Get && request.RequestUri!.AbsolutePath.Contains("/namespaces/broken/configmaps", StringComparison.Ordinal)
            ? FakeApiServer.Fail(HttpStatusCode.InternalServerError, "broken")
            : null;
        var api = _started.Add(await FakeApiPort.StartAsync(_api));
        string[] files = [_folder.Write("kubeconfig", api.KubeConfig), _folder.Write("kubeconfig-nowhere", NowhereConfig())];
        for (var i = 0; i < ports.Length; i++)
        {
            _started.Add(PicoProgram.Start(
                "controller", "--kube-config", files[i], "--namespace", "pico", "--bind-addr", $"127.0.0.1:{ports[i]}",
                "--webhook.bind-addr", $"127.0.0.1:{(i == 0 ? webhook : Ports.Free())}", "--webhook.certificate-lifetime", "1d"));
        }
    }

    private static string NowhereConfig() => $$$"""
        {"apiVersion": "v1", "kind": "Config", "current-context": "a", "clusters": [{"name": "a", "cluster": {"server": "http://127.0.0.1:{{{Ports.Free()}}}"}}],
         "users": [{"name": "a", "user": {"token": "secret"}}], "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a", "namespace": "pico"}}]}
        """;

    private async Task WaitForAsync(string what, string expression)
    {
        try
        {
            await Eventually.TrueAsync(what, Patience, async _ => (await Prometheus.QueryAsync(expression)).Count > 0);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"{e.Message}\n{string.Join("\n== a process\n", _started.Parts.Select(s => s as BackgroundProcess ?? (s as ServerProcess)?.Process).OfType<BackgroundProcess>().Select(p => p.Log))}", e);
        }
    }

    private async Task HangAsync(Uri proxy)
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(proxy, "hang")) { Headers = { { "x-pico-endpoint", "obs-web" } } };
            using var response = await _http.SendAsync(request, CancellationToken.None);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or ObjectDisposedException)
        {
            // The node ends with the tests.
        }
    }
}
