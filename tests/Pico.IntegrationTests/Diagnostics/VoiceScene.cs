using System.Net;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Metrics;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.IntegrationTests.Diagnostics;

/// <summary>
/// Pico's main job in real processes, at a vendor who has only ServiceAccounts. A real Prometheus watches the nodes with the chart's rules.
/// <code>
///   worker ─▶ sidecar, as jobs/sync ─▶ balancer ─▶ pico-1 ─▶ pico-0 ◀─ balancer ◀─ acme's agent ─▶ PostgreSQL with TLS
/// </code>
/// Each connection passes both nodes, so one that is counted twice shows.
/// </summary>
internal sealed class VoiceScene : IAsyncDisposable
{
    public const string Account = "jobs/sync";

    private const string Audience = "pico-clients.pico.pico";
    private const string PortsKey = "0123456789abcdef";

    private readonly TokenIssuer _cluster = new("cluster");
    private readonly FakeApiServer _api = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly DisposableStack _started = new();
    private readonly TcpRelay _forAgents = new(targetPort: 0);
    private readonly TcpRelay _forClients = new(targetPort: 0);
    private readonly int _port = Ports.Free();
    private readonly int _probePort = Ports.Free();

    public TempFolder Folder { get; } = new();

    public IReadOnlyList<ServerProcess> Nodes { get; private set; } = [];

    public PostgresService Database { get; private set; } = null!;

    public PrometheusProcess Prometheus { get; private set; } = null!;

    public BackgroundProcess Agent { get; private set; } = null!;

    public BackgroundProcess Sidecar { get; private set; } = null!;

    /// <summary>The customer's record, as its first invitation has printed it.</summary>
    public string Record { get; private set; } = "";

    /// <summary>The endpoint that the worker asks for.</summary>
    public string Target { get; private set; } = "";

    /// <summary>The worker's connection string.</summary>
    public string ConnectionString { get; private set; } = "";

    /// <summary>Starts all of it. <paramref name="address"/> gives what the invitation says of the database at a port.</summary>
    public async Task StartAsync(Func<int, string> address)
    {
        Database = Keep(await PostgresService.StartAsync(new() { Tls = TestCertificate.WriteSelfSigned(Folder, "localhost") }));
        Folder.Write("customers.yaml", Record = await InviteAsync(address(Database.Port), "acme.yaml"));
        await StartNodesAsync();
        var rules = await File.ReadAllTextAsync(Alerts.File, TestContext.Current.CancellationToken);
        Prometheus = Keep(await PrometheusProcess.StartAsync([("pico", [.. Nodes.Select(node => node.Admin.Authority)])], rules));
        Route(agents: 0, clients: 1);
        RenewToken(TimeSpan.FromHours(1));
        Agent = Keep(PicoProgram.Start(
            "agent", "--config", Folder.File("acme.yaml"), "--connections", "1", "--connection-log", Folder.Write("connections.log", "")));
        Sidecar = Keep(PicoProgram.Start(
            "forward", $"{_port}=*", "--server", $"{_forClients.Url}", "--token-file", Folder.File("token"), "--ports-key", PortsKey,
            "--probe-addr", $"127.0.0.1:{_probePort}", "--log.level", "warn"));
        await Sidecar.WaitUntilAsync("the sidecar listens", _ => Task.FromResult(TcpProbe.Listens(_probePort)), BackgroundProcess.StartPatience);
        await ChooseAsync("acme-db");
        await WhenServedAsync();
        await WhenScrapedAsync();
    }

    /// <summary>Runs <c>pico invite</c> for acme, and gives the record.</summary>
    public async Task<string> InviteAsync(string address, string file) => (await PicoProgram.RunAsync(
        "invite", "acme", $"db/{address}", "--client", Account, "--server", $"{_forAgents.Url}", "--out", Folder.File(file))).Succeeded().Text;

    /// <summary>Replaces <c>customers.yaml</c> or <c>revoked.txt</c>, and has the nodes read it.</summary>
    public void Publish(string file, string text)
    {
        Replace(file, text);
        foreach (var node in Nodes)
            node.Process.Reload();
    }

    /// <summary>Gives the sidecar a new token of its account.</summary>
    public void RenewToken(TimeSpan lifetime) => Replace("token", _cluster.MintForAccount("jobs", "sync", Audience, lifetime));

    /// <summary>Has the balancers send new connections to the nodes with these indexes.</summary>
    public void Route(int agents, int clients) =>
        (_forAgents.Target, _forClients.Target) = (IPEndPoint.Parse(Nodes[agents].Upstream.Authority), IPEndPoint.Parse(Nodes[clients].Proxy.Authority));

    /// <summary>The worker asks its sidecar for the address of <paramref name="target"/>.</summary>
    public async Task ChooseAsync(string target)
    {
        Target = target;
        var address = (await AskSidecarAsync(HttpMethod.Post)).Split(' ')[1];
        ConnectionString = $"host={IPAddress.Parse(address)} port={_port} user=postgres sslmode=require gssencmode=disable";
    }

    /// <summary>The status and the line with which the sidecar answers for the <see cref="Target"/>.</summary>
    public async Task<string> AskSidecarAsync(HttpMethod method)
    {
        using var request = new HttpRequestMessage(method, $"http://127.0.0.1:{_probePort}/ports/{PortsKey}/{Target}");
        using var response = await _http.SendAsync(request, TestContext.Current.CancellationToken);
        return $"{(int)response.StatusCode} {(await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)).Trim()}";
    }

    /// <summary>Waits until both nodes have a route to the agent.</summary>
    public Task WhenServedAsync() => Task.WhenAll(Nodes.Select(node => node.Process.WaitUntilAsync(
        "it has a route to the agent",
        async _ => (int?)JsonNode.Parse(await Readiness.GetAsync(new(node.Admin, "/status/endpoints")))!["total"] == 1,
        BackgroundProcess.StartPatience)));

    /// <summary>Waits until Prometheus has scraped the living nodes for a few more rounds, in each of which it evaluates the rules.</summary>
    public Task WhenScrapedAsync()
    {
        var query = FormattableString.Invariant($"timestamp(pico_node_info) > {TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + 3}");
        var living = Nodes.Count(node => !node.Process.HasExited);
        return Prometheus.Process.WaitUntilAsync(query, async _ => (await Prometheus.QueryAsync(query)).Count == living, BackgroundProcess.StartPatience);
    }

    /// <summary>Ends <paramref name="started"/> with the scene.</summary>
    public T Keep<T>(T started)
        where T : IAsyncDisposable => _started.Add(started);

    public async ValueTask DisposeAsync()
    {
        await _started.DisposeAsync();
        foreach (var owned in (IDisposable[])[_forAgents, _forClients, _http, _api, _cluster, Folder])
            owned.Dispose();
    }

    private void Replace(string file, string text) => File.Move(Folder.Write($"{file}.new", text), Folder.File(file), overwrite: true);

    private async Task StartNodesAsync()
    {
        var keys = JsonNode.Parse(TokenIssuer.Jwks(_cluster))!.AsObject();
        _api.Intercept = request => request.RequestUri!.AbsolutePath == "/openid/v1/jwks" ? FakeApiServer.Json(keys) : null;
        string[] gossip = [$"127.0.0.1:{Ports.Free()}", $"127.0.0.1:{Ports.Free()}"];
        string[] shared =
        [
            "--cluster.join", string.Join(',', gossip), "--cluster.key", Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)),
            "--kube-config", Folder.Write("kubeconfig", Keep(await FakeApiPort.StartAsync(_api)).KubeConfig), "--proxy.client-audience", Audience,
            "--upstream.auth.customers-file", Folder.File("customers.yaml"), "--proxy.auth.revoked-file", Folder.Write("revoked.txt", ""),
            "--proxy.access-log.enabled",
        ];
        Nodes = [.. gossip.Select((address, i) => Keep(ServerProcess.Launch(
            ServerAddresses.Free(shared),
            Surroundings.Here,
            [.. shared, "--node-id", $"pico-{i}", "--cluster.bind-addr", address, "--proxy.access-log.output", Folder.Write($"access-{i}.log", "")])))];
        await ServerProcess.WaitUntilJoinedAsync(Nodes);
    }
}
