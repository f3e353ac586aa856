using Pico.IntegrationTests.Apps;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Failures;
using Pico.IntegrationTests.Fixtures;
using Pico.TestSupport.Lines;

namespace Pico.IntegrationTests.Distance;

/// <summary>
/// A vendor and a customer, with TLS and a token between them. Clients do not pass the balancer.
/// <code>
///   clients ── three nodes ── HAProxy ═══ line ═══ NAT ── agent ── web, WebSocket, PostgreSQL, sshd
/// </code>
/// Only the agent runs in one of the line's namespaces. Further HAProxies join the site's loopback to that of the tests, where the services listen.
/// </summary>
internal sealed class LongLine : IAsyncDisposable
{
    private const string ServerName = "pico.test";
    private const int NodeCount = 3;

    private readonly TempFolder _folder = new();
    private readonly DisposableStack _parts = new();
    private readonly List<BackgroundProcess> _programs = [];
    private CertificateFiles _tls = null!;
    private (string Id, string Scheme, int Port)[] _endpoints = [];

    /// <summary>True in the long run, which is started by hand.</summary>
    public static bool IsFullSize => BalancedRestartTests.IsFullSize;

    public Line Line { get; private set; } = null!;

    public Balancer Balancer { get; private set; } = null!;

    public IReadOnlyList<ServerProcess> Nodes { get; private set; } = [];

    public AgentProcess Agent { get; private set; } = null!;

    public SiteWeb Web { get; } = new();

    public SshService Ssh { get; private set; } = null!;

    /// <summary>The port of every node that leads to PostgreSQL.</summary>
    public int DatabasePort { get; } = Ports.Free();

    /// <summary>What nodes and agents have said.</summary>
    public string Log => string.Join("\n\n", _programs.Select(program => program.Log));

    /// <summary>Starts HAProxy with one <c>listen</c> section.</summary>
    public static Task<HAProxy> StartHAProxyAsync(string section) => HAProxy.StartAsync($"{section}  timeout connect 1m", ["nice", .. Urgent()]);

    /// <summary>Starts everything, and waits until every node knows the agent's endpoints.</summary>
    public async Task StartAsync()
    {
        RequireLine();
        _tls = TestCertificate.WriteSelfSigned(_folder, ServerName);
        Line = _parts.Add(await Line.CreateAsync(new(RoundTripMilliseconds: 50, Megabits: 20), TimeProvider.System));
        await StartNodesAsync();
        Balancer = _parts.Add(new Balancer(Line, Nodes));
        await Balancer.StartAsync();

        Ssh = _parts.Add(await SshService.StartAsync());
        _endpoints =
        [
            ("web", "http", _parts.Add(await WebService.StartAsync(Web.Map)).Port),
            ("socket", "http", new Uri(_parts.Add(await TrafficServices.StartAsync()).Web).Port),
            ("db", "tcp", _parts.Add(await PostgresService.StartAsync()).Port),
            ("ssh", "tcp", Ssh.Port),
        ];
        foreach (var (id, _, port) in _endpoints)
            _parts.Add(await StartHAProxyAsync(HAProxy.Listen(id, $"127.0.0.1:{port} namespace {Line.Site.Name}", [$"127.0.0.1:{port}"])));
        Agent = await StartAgentAsync();
    }

    /// <summary>Starts an agent at the site, and waits until both of its tunnels serve.</summary>
    public async Task<AgentProcess> StartAgentAsync()
    {
        var agent = _parts.Add(AgentProcess.Launch(
            Balancer.Address,
            string.Join(',', _endpoints.Select(endpoint => $"{endpoint.Id}/{endpoint.Scheme}://127.0.0.1:{endpoint.Port}")),
            Urgently(PicoProgram.NativeAgent is { } native ? [native] : PicoProgram.Pico) with { Namespace = Line.Site.Name },
            "--server-tls.ca-file", _tls.Certificate, "--server-tls.server-name", ServerName, "--token-file", _folder.File("token"), "--http-proxy", "none"));
        _programs.Add(agent.Process);
        _parts.Add(await StartHAProxyAsync(HAProxy.Listen("agent", agent.Admin.Authority, [$"{agent.Admin.Authority} namespace {Line.Site.Name}"])));
        await agent.Process.WaitUntilAsync("it is ready", token => Readiness.IsOkAsync(new(agent.Admin, "/ready"), token), BackgroundProcess.StartPatience);
        await ClusterProcesses.WaitForTunnelsAsync(agent);
        await ServerProcess.WaitUntilKnownAsync(Nodes, _endpoints.Select(endpoint => endpoint.Id));
        return agent;
    }

    public async ValueTask DisposeAsync()
    {
        await _parts.DisposeAsync();
        _folder.Dispose();
    }

    private static void RequireLine()
    {
        foreach (var tool in new[] { Tool.Ip, Tool.HAProxy, Tool.Psql, new("iptables", "iptables"), new("conntrack", "conntrack") })
            tool.Require();
        if (!Environment.IsPrivilegedProcess || !File.Exists("/dev/net/tun"))
            throw Tool.Lacking("A line needs root and /dev/net/tun.");
    }

    // A node keeps a tunnel for 5 s after a reset. The programs must get the CPU within that time, also on a busy machine.
    private static string[] Urgent(params IEnumerable<string> command) => ["-n", "-10", .. command];

    private static Surroundings Urgently(IEnumerable<string> command) => new() { Programs = new(["nice", .. Urgent(command)], Agent: null) };

    private async Task StartNodesAsync()
    {
        using var issuer = new TokenIssuer("vendor");
        var keys = _folder.Write("issuer.pem", TokenIssuer.Pem(issuer));
        _folder.Write("token", issuer.Mint(TimeSpan.FromHours(1), "*"));
        var (ports, gossip, gossipKey) = (ServerAddresses.Free([]), Ports.Free(), BalancedCluster.NewKey());
        var hosts = Enumerable.Range(1, NodeCount).Select(n => $"127.0.0.{n}").ToArray();

        // The full size shows that the default is enough. A busy machine may need longer.
        string[] patience = IsFullSize ? [] : ["--proxy.connect-timeout", "2m"];
        Nodes = [.. hosts.Select((host, i) => _parts.Add(ServerProcess.Launch(
            ServerAddresses.Of(host, ports.Proxy.Port, ports.Upstream.Port, ports.Admin.Port),
            Urgently(PicoProgram.Pico),
            [
                "--node-id", $"node-{i + 1}", "--cluster.bind-addr", $"{host}:{gossip}", "--cluster.join", string.Join(',', hosts), "--cluster.key", gossipKey,
                "--upstream.tls.certificate-file", _tls.Certificate, "--upstream.tls.key-file", _tls.Key, "--upstream.auth.public-key-files", keys,
                "--proxy.ports", $"db={host}:{DatabasePort}", .. patience,
            ])))];
        _programs.AddRange(Nodes.Select(node => node.Process));
        await ServerProcess.WaitUntilJoinedAsync(Nodes);
    }
}
