using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.Core.Customers;
using Pico.IntegrationTests.Failures;
using Pico.IntegrationTests.Fixtures;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.IntegrationTests.Metrics;

/// <summary>
/// A vendor's usual setup, which a real Prometheus watches with the chart's rules:
/// <code>
///   forward, as jobs/sync ─▶ HAProxy ─▶ three nodes, with a port for each customer ◀─ HAProxy ◀─ acme's agent ─▶ a service that echoes
/// </code>
/// A single server runs beside them, as a job of its own.
/// </summary>
internal sealed partial class WatchedCluster : IAsyncDisposable
{
    private const string Audience = "pico-clients.pico.pico";

    private readonly TempFolder _folder = new();
    private readonly TokenIssuer _cluster = new("cluster");
    private readonly FakeApiServer _api = new();
    private readonly RawService _service = RawService.Echoing();
    private readonly DisposableStack _started = new();
    private readonly Dictionary<string, (string Secret, int[] Ports)> _customers =
        ((string[])["acme", "bolt"]).ToDictionary(name => name, _ => (CustomerSecret.Create(), new[] { Ports.Free(), Ports.Free(), Ports.Free() }));

    /// <summary>How long a rule waits before it fires. Only with PICO_TEST_FULL_SIZE do the rules for failed and cut connections wait.</summary>
    public static TimeSpan LongestWait => BalancedRestartTests.IsFullSize ? TimeSpan.FromMinutes(6) : TimeSpan.Zero;

    /// <summary>Watches the jobs <c>cluster</c> and <c>single</c>.</summary>
    public PrometheusProcess Prometheus { get; private set; } = null!;

    /// <summary>The nodes of the cluster.</summary>
    public IReadOnlyList<ServerProcess> Nodes { get; private set; } = [];

    /// <summary>The single server.</summary>
    public ServerProcess Single { get; private set; } = null!;

    /// <summary>The forwarder's port, which leads to <c>acme-db</c>.</summary>
    public Uri Forwarded { get; private set; } = null!;

    /// <summary>The token of the account <c>jobs/sync</c>.</summary>
    public string Token => field ??= _cluster.MintForAccount("jobs", "sync", Audience);

    /// <summary>Starts all of it.</summary>
    public async Task StartAsync()
    {
        var keys = JsonNode.Parse(TokenIssuer.Jwks(_cluster))!.AsObject();
        _api.Intercept = request => request.RequestUri!.AbsolutePath == "/openid/v1/jwks" ? FakeApiServer.Json(keys) : null;
        var kubeConfig = _folder.Write("kubeconfig", _started.Add(await FakeApiPort.StartAsync(_api)).KubeConfig);
        WriteRecords(client: "jobs/sync", hasBolt: false);
        string[] hosts = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
        var (proxy, upstream, admin, gossip) = (Ports.Free(), Ports.Free(), Ports.Free(), Ports.Free());
        var key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        Nodes = [.. hosts.Select((host, i) => _started.Add(ServerProcess.Launch(
            ServerAddresses.Of(host, proxy, upstream, admin),
            new Surroundings { Host = host },
            "--node-id", $"pico-{i}", "--cluster.bind-addr", $"{host}:{gossip}", "--cluster.key", key,
            "--cluster.join", string.Join(',', hosts.Select(other => $"{other}:{gossip}")),
            "--upstream.auth.customers-file", _folder.File("customers.yaml"), "--proxy.client-audience", Audience, "--kube-config", kubeConfig,
            "--proxy.ports-file", _folder.File($"ports-{i}.yaml"))))];
        Single = _started.Add(await ServerProcess.StartAsync());
        await ServerProcess.WaitUntilJoinedAsync(Nodes);

        var rules = await File.ReadAllTextAsync(Alerts.File, TestContext.Current.CancellationToken);
        Prometheus = _started.Add(await PrometheusProcess.StartAsync(
            [("cluster", [.. Nodes.Select(node => node.Admin.Authority)]), ("single", [Single.Admin.Authority])],
            WaitOfFailures().Replace(rules, string.Create(CultureInfo.InvariantCulture, $"{LongestWait.TotalSeconds}s"))));
        var balancer = _started.Add(await HAProxyService.StartAsync(Nodes, idle: TimeSpan.FromMinutes(10), tunnelIdle: TimeSpan.FromMinutes(10)));
        await StartAgentAsync("acme", balancer.Upstream);
        var forward = _started.Add(await ForwardProcess.StartAsync(balancer.Proxy, "acme-db", "--token-file", _folder.Write("token", Token)));
        Forwarded = new($"tcp://127.0.0.1:{forward.Port}");
    }

    /// <summary>The customer's port at the node with that index, where a Service would lead.</summary>
    public Uri ServiceOf(string customer, int node) => new($"tcp://127.0.0.1:{_customers[customer].Ports[node]}");

    /// <summary>Gives all nodes the record and the port of acme, and those of bolt if <paramref name="hasBolt"/>.</summary>
    public void WriteRecords(string client, bool hasBolt)
    {
        var customers = _customers.Take(hasBolt ? 2 : 1).ToList();
        Replace("customers.yaml", string.Join("---\n", customers.Select(customer => $$"""
            {apiVersion: pico.dev/v1alpha1, kind: PicoCustomer, metadata: {name: {{customer.Key}} },
              spec: {credentials: [{sha256: '{{CustomerSecret.Hash(customer.Value.Secret)}}'}], endpoints: [{name: db, protocol: TCP}], clients: [{{client}}]} }

            """)));
        foreach (var node in Enumerable.Range(0, 3))
            Replace($"ports-{node}.yaml", string.Concat(customers.Select(each => $"{each.Key}-db: {{listen: '127.0.0.1:{each.Value.Ports[node]}'}}\n")));

        void Replace(string name, string text) => File.Move(_folder.Write($"{name}.new", text), _folder.File(name), overwrite: true);
    }

    /// <summary>Starts the customer's agent, and waits until every node leads to it.</summary>
    public async Task StartAgentAsync(string customer, Uri server, params string[] options)
    {
        _started.Add(AgentProcess.Launch(server, $"{customer}-db/tcp://127.0.0.1:{_service.Port}", ["--token", _customers[customer].Secret, .. options]));
        await WhenServedAsync(customer);
    }

    /// <summary>Waits until every node leads to the customer's agent, also by the customer's port.</summary>
    public async Task WhenServedAsync(string customer)
    {
        foreach (var node in Nodes)
        {
            await Eventually.TrueAsync($"{node.Admin} leads to {customer}", BackgroundProcess.StartPatience, async _ =>
                JsonNode.Parse(await Readiness.GetAsync(new(node.Admin, "/status/ports")))!["items"]!.AsArray()
                    .Any(port => (string?)port!["endpoint"] == $"{customer}-db" && (string?)port["state"] == "listening" && (int?)port["upstreams"] > 0));
        }
    }

    /// <summary>Waits until Prometheus has gone on scraping every server for a few rounds, in each of which it evaluates the rules.</summary>
    public async Task WhenEvaluatedAsync()
    {
        var now = (TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + 3).ToString(CultureInfo.InvariantCulture);
        await Eventually.TrueAsync("all are scraped", BackgroundProcess.StartPatience, async _ =>
            (await Prometheus.QueryAsync($"timestamp(pico_node_info) > {now}")).Count == Nodes.Count + 1);
    }

    public async ValueTask DisposeAsync()
    {
        await _started.DisposeAsync();
        await _service.DisposeAsync();
        _api.Dispose();
        _cluster.Dispose();
        _folder.Dispose();
    }

    [GeneratedRegex(@"(?<=alert: PicoConnections(?:Fail|Cut)\n(?:(?!.*\bfor:).*\n)* +for: )\w+")]
    private static partial Regex WaitOfFailures();
}
