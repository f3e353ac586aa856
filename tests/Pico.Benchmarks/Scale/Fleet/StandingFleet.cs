using System.Net;
using System.Security.Cryptography;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Scale.Processes;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>
/// A vendor and its customers. Each agent has TLS, a token of its own, an HTTP endpoint and a TCP endpoint with a port at every node.
/// <code>
///   sessions ── three nodes ── HAProxy ══ agents ── services
/// </code>
/// Each agent is the shipped program. The one with the large pool has one tunnel, and the others have two.
/// </summary>
internal sealed class StandingFleet(ScaleContext context, FleetSizes sizes) : IAsyncDisposable
{
    /// <summary>The names and endpoints of the agents with one tunnel: the one with the pool, and two behind a long line.</summary>
    public const string Pool = "pool", FarPool = "far-pool", FarOther = "far-other";

    /// <summary>The share of a core of a node that is held back.</summary>
    public const double HeldCores = 0.2;

    private const int FirstPort = 20_000;

    /// <summary>The endpoints of the agents with one tunnel come first.</summary>
    private const int NamedAgents = 3;

    /// <summary>More handshakes at once would starve one another on a small machine.</summary>
    private const int StartedAtOnce = 20;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan MetricsInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ScrapeInterval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMilliseconds(20);

    private readonly DisposableStack _parts = new();
    private readonly string[] _endpoints = [Pool, FarPool, FarOther, .. Enumerable.Range(0, sizes.Agents).Select(AgentsVerb.DatabaseId)];
    private int _balancerPort;
    private HAProxy? _balancer;

    public ScaleContext Context => context;

    public FleetSizes Sizes => sizes;

    public List<PicoNode> Nodes { get; } = [];

    public Balancer Balancer => field ??= new Balancer(context, Nodes);

    /// <summary>What its nodes and agents have logged.</summary>
    public FleetLog Log { get; } = FleetLog.Create(context);

    /// <summary>True if the nodes have logged both endpoints of each agent with two tunnels twice since their start.</summary>
    public bool IsRegistered => Nodes.Sum(node => node.Registered) >= WantedRegistrations;

    /// <summary>The standing agents.</summary>
    public List<BackgroundProcess> Agents { get; } = [];

    public BackgroundProcess PoolAgent { get; private set; } = null!;

    public IReadOnlyList<FleetSession> PoolSessions { get; private set; } = [];

    public IReadOnlyList<FleetSession> OtherSessions { get; private set; } = [];

    /// <summary>How many tunnels the standing agents have together.</summary>
    public int Tunnels => (2 * Sizes.Agents) + (Sizes.Pool > 0 ? 1 : 0);

    private int WantedRegistrations => 2 * 2 * Math.Min(Agents.Count, Sizes.Agents);

    /// <summary>The name of the agent that serves <paramref name="session"/>.</summary>
    public string AgentOf(FleetSession session)
    {
        var index = session.Port - FirstPort;
        return index < NamedAgents ? _endpoints[index] : AgentsVerb.EndpointId(index - NamedAgents);
    }

    /// <summary>Where the node with that index takes the clients of <paramref name="endpoint"/>. Its address depends on this process, so runs do not collide.</summary>
    public IPEndPoint AddressOf(int node, string endpoint) => new(
        new IPAddress([127, (byte)(100 + node), (byte)(Environment.ProcessId % 256), 1]), FirstPort + Array.IndexOf(_endpoints, endpoint));

    /// <summary>Starts everything, and opens the idle sessions.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var ports = NodePorts.Take(4);
        (_balancerPort, var web, var database) = (ports[3].Upstream, ports[3].Proxy, ports[3].Admin);
        _parts.Add(EchoVerb.Start(web));
        _parts.Add(DatabaseService.Start(database));
        var key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        var join = string.Join(',', ports[..3].Select(own => $"127.0.0.1:{own.Gossip}"));
        for (var i = 0; i < Sizes.Nodes; i++)
        {
            string[] cluster = Sizes.Nodes == 1 ? [] : ["--cluster.key", key, "--cluster.join", join];
            string[] sessionPorts = Sizes.SessionsEach == 0 ? [] : ["--proxy.ports", string.Join(',', _endpoints.Select(id => $"{id}={AddressOf(i, id)}"))];
            string[] options = ["--cluster.bind-addr", $"127.0.0.1:{ports[i].Gossip}", .. cluster, .. sessionPorts];
            Nodes.Add(await PicoNode.StartAsync($"node-{i + 1}", context with { OnNodeLine = Log.RecordNode }, ports[i], options, cancellationToken));
            _parts.Add(Nodes[i]);
        }

        await StartBalancerAsync();
        context.Say($"{Sizes.Agents:N0} agents connect, with the key exchange {await KeyExchange.ReadAsync(ports[0].Upstream, cancellationToken)}");
        foreach (var group in Enumerable.Range(0, Sizes.Agents).Chunk(StartedAtOnce))
        {
            foreach (var number in group)
            {
                var name = AgentsVerb.EndpointId(number);
                var endpoints = $"{name}/127.0.0.1:{web},{AgentsVerb.DatabaseId(number)}/tcp://127.0.0.1:{database}";
                Agents.Add(StartAgent(name, ["--endpoints", endpoints], "127.0.0.1", space: null));
            }

            await WaitUntilRegisteredAsync(cancellationToken);
        }

        if (Sizes.Pool == 0)
            return;
        Agents.Add(PoolAgent = StartAgent(Pool, database, "127.0.0.1", space: null));
        if (await WaitForAsync("pico_tunnels", tunnels => tunnels >= Tunnels, cancellationToken) is var found && found < Tunnels)
            throw new BenchmarkException($"The nodes have {found} of {Tunnels} tunnels.\n{Nodes[0].LastLines()}");

        context.Say("the sessions open");
        PoolSessions = await OpenAsync([Pool], Sizes.Pool, cancellationToken);
        OtherSessions = await OpenToEachAgentAsync(Sizes.SessionsEach, cancellationToken);
    }

    /// <summary>Opens sessions to each agent with two tunnels.</summary>
    public Task<FleetSession[]> OpenToEachAgentAsync(int each, CancellationToken cancellationToken) =>
        OpenAsync(_endpoints[NamedAgents..], each, cancellationToken);

    /// <summary>Opens sessions to each endpoint, through all nodes in turn.</summary>
    public Task<FleetSession[]> OpenAsync(string[] endpoints, int each, CancellationToken cancellationToken) => FleetSession.OpenAsync(
        [.. endpoints.SelectMany(id => Enumerable.Repeat(id, each)).Select((id, i) => AddressOf(i % Nodes.Count, id))], context.Time, cancellationToken);

    /// <summary>Starts the shipped agent with one tunnel, for a service on the loopback of <paramref name="space"/>.</summary>
    public BackgroundProcess StartAgent(string name, int servicePort, string balancerHost, NetworkSpace? space) =>
        StartAgent(name, ["--endpoints", $"{name}/tcp://127.0.0.1:{servicePort}", "--connections", "1"], balancerHost, space);

    /// <summary>Starts HAProxy in front of the nodes.</summary>
    public async Task StartBalancerAsync() => _balancer = await Balancer.StartAsync($"127.0.0.1:{_balancerPort}");

    /// <summary>Starts another HAProxy at the vendor's end of <paramref name="line"/>.</summary>
    public Task<HAProxy> StartBalancerAsync(Line line) => Balancer.StartAsync($"{Line.CloudHost}:{_balancerPort} namespace {line.Cloud.Name}");

    /// <summary>Ends HAProxy as a crash does.</summary>
    public ValueTask KillBalancerAsync() => _balancer?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Waits for <see cref="IsRegistered"/>. Gives how long that took.</summary>
    public async Task<TimeSpan> WaitUntilRegisteredAsync(CancellationToken cancellationToken)
    {
        var start = context.Time.GetTimestamp();
        while (!IsRegistered)
        {
            Nodes.ForEach(node => node.ThrowIfExited());
            if (context.Time.GetElapsedTime(start) > Patience)
                throw new BenchmarkException($"Only {Nodes.Sum(node => node.Registered)} of {WantedRegistrations} are registered.\n{Agents[^1].LastLines()}");
            await Task.Delay(LogInterval, context.Time, cancellationToken);
        }

        return context.Time.GetElapsedTime(start);
    }

    /// <summary>Waits until the sum of a metric over all nodes is right, but not for ever. Gives the last sum.</summary>
    public Task<double> WaitForAsync(string metric, Predicate<double> isRight, CancellationToken cancellationToken) =>
        WaitForAsync(metric, isRight, isLikely: () => true, cancellationToken);

    /// <summary>The same, but reads the metrics only as often as Prometheus would until <paramref name="isLikely"/>. Each page costs a busy node CPU.</summary>
    public async Task<double> WaitForAsync(string metric, Predicate<double> isRight, Func<bool> isLikely, CancellationToken cancellationToken)
    {
        for (var start = context.Time.GetTimestamp(); ; await Task.Delay(MetricsInterval, context.Time, cancellationToken))
        {
            for (var last = context.Time.GetTimestamp(); !isLikely() && context.Time.GetElapsedTime(last) < ScrapeInterval;)
                await Task.Delay(LogInterval, context.Time, cancellationToken);
            Nodes.ForEach(node => node.ThrowIfExited());
            var sum = (await Task.WhenAll(Nodes.Select(node => node.ReadMetricAsync(metric, cancellationToken)))).Sum();
            if (isRight(sum) || context.Time.GetElapsedTime(start) > Patience)
                return sum;
        }
    }

    /// <summary>Closes the idle sessions.</summary>
    public void CloseSessions()
    {
        foreach (var session in PoolSessions.Concat(OtherSessions))
            session.Dispose();
    }

    public async ValueTask DisposeAsync()
    {
        CloseSessions();
        foreach (var agent in Agents)
        {
            await agent.KillAsync();
            await agent.DisposeAsync();
        }

        await KillBalancerAsync();
        await _parts.DisposeAsync();
        Log.Dispose();
    }

    private BackgroundProcess StartAgent(string name, string[] options, string balancerHost, NetworkSpace? space)
    {
        var credentials = context.Workspace.Credentials;
        var token = Path.Combine(credentials.Folder, $"{name}.token");
        File.WriteAllText(token, credentials.Mint(name, context.Time.GetUtcNow()));
        // The clients and the reader of the nodes' logs share the agents' cores, and must not wait behind hundreds of them.
        string[] nice = context.Cores is not null ? ["nice", "-n", "19"] : [];
        string[] command =
        [
            .. nice, context.Pico.Agent, "agent", "--name", name, .. options,
            "--server", $"wss://{balancerHost}:{_balancerPort}", "--server-tls.ca-file", credentials.Certificate,
            "--server-tls.server-name", Credentials.ServerName, "--token-file", token, "--http-proxy", "none", "--grace-period", "1s",
        ];
        return BackgroundProcess.StartDaemon(name, [.. space?.Launcher ?? [], .. command], onLine: line => Log.RecordAgent(name, line));
    }
}
