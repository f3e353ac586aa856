using System.Net;
using System.Security.Cryptography;
using Pico.Benchmarks.Lines;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Scale.Processes;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>
/// A vendor and its customers. Each agent has TLS, a token of its own, an HTTP endpoint and a TCP endpoint with a port at every node.
/// <code>
///   sessions ── three nodes ── HAProxy ══ agents ── services
/// </code>
/// The agent with the large pool is the shipped program, and has one tunnel. The others share two processes.
/// </summary>
internal sealed class StandingFleet(ScaleContext context) : IAsyncDisposable
{
    /// <summary>The names and endpoints of the agents that are programs: the one with the pool, and two behind a long line.</summary>
    public const string Pool = "pool", FarPool = "far-pool", FarOther = "far-other";

    /// <summary>The share of a core of a node that is held back.</summary>
    public const double HeldCores = 0.2;

    private const int FirstPort = 20_000;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly Stack<IAsyncDisposable> _parts = [];
    private readonly string[] _endpoints = [Pool, FarPool, FarOther, .. Enumerable.Range(0, context.Sizes.Fleet.Agents).Select(AgentsVerb.DatabaseId)];
    private int _balancerPort;
    private ManagedProcess? _balancer;

    public ScaleContext Context => context;

    public FleetSizes Sizes => context.Sizes.Fleet;

    public List<PicoNode> Nodes { get; } = [];

    public ManagedProcess PoolAgent { get; private set; } = null!;

    public IReadOnlyList<FleetSession> PoolSessions { get; private set; } = [];

    public IReadOnlyList<FleetSession> OtherSessions { get; private set; } = [];

    /// <summary>How many tunnels the standing agents have together.</summary>
    public int Tunnels => (2 * Sizes.Agents) + 1;

    /// <summary>Where the node with that index takes the clients of <paramref name="endpoint"/>. Its address depends on this process, so runs do not collide.</summary>
    public IPEndPoint AddressOf(int node, string endpoint) => new(
        new IPAddress([127, (byte)(100 + node), (byte)(Environment.ProcessId % 256), 1]), FirstPort + Array.IndexOf(_endpoints, endpoint));

    /// <summary>Starts everything, and opens the idle sessions.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var ports = NodePorts.Take(4);
        (_balancerPort, var web, var database) = (ports[3].Upstream, ports[3].Proxy, ports[3].Admin);
        _parts.Push(EchoVerb.Start(web, context.Time));
        _parts.Push(DatabaseService.Start(database, context.Time));
        var key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        var join = string.Join(',', ports[..3].Select(own => $"127.0.0.1:{own.Gossip}"));
        for (var i = 0; i < 3; i++)
        {
            string[] options =
            [
                "--cluster.key", key, "--cluster.bind-addr", $"127.0.0.1:{ports[i].Gossip}", "--cluster.join", join,
                "--proxy.ports", string.Join(',', _endpoints.Select(id => $"{id}={AddressOf(i, id)}")),
            ];
            Nodes.Add(await PicoNode.StartAsync($"node-{i + 1}", context, ports[i], options, cancellationToken));
            _parts.Push(Nodes[i]);
        }

        StartBalancer();
        context.Say($"{Sizes.Agents + 1:N0} agents connect");
        var plan = new HerdPlan([$"wss://127.0.0.1:{_balancerPort}"], $"127.0.0.1:{web}", Sizes.Agents, Tunnels: 2) { Database = $"127.0.0.1:{database}" };
        _parts.Push(new AgentHerd(plan, context));
        _parts.Push(PoolAgent = StartAgent(Pool, database, "127.0.0.1", space: null));
        if (await WaitForAsync("pico_tunnels", tunnels => tunnels >= Tunnels, cancellationToken) is var found && found < Tunnels)
            throw new BenchmarkException($"The nodes have {found} of {Tunnels} tunnels.\n{Nodes[0].LastLines()}");

        context.Say("the sessions open");
        PoolSessions = await OpenAsync([Pool], Sizes.Pool, cancellationToken);
        OtherSessions = await OpenToEachAgentAsync(Sizes.SessionsEach, cancellationToken);
    }

    /// <summary>Opens sessions to each agent of the two shared processes.</summary>
    public Task<FleetSession[]> OpenToEachAgentAsync(int each, CancellationToken cancellationToken) => OpenAsync(_endpoints[3..], each, cancellationToken);

    /// <summary>Opens sessions to each endpoint, through all nodes in turn.</summary>
    public Task<FleetSession[]> OpenAsync(string[] endpoints, int each, CancellationToken cancellationToken) => FleetSession.OpenAsync(
        [.. endpoints.SelectMany(id => Enumerable.Repeat(id, each)).Select((id, i) => AddressOf(i % Nodes.Count, id))], context.Time, cancellationToken);

    /// <summary>Starts the shipped agent with one tunnel, for a service on the loopback of <paramref name="space"/>.</summary>
    public ManagedProcess StartAgent(string name, int servicePort, string balancerHost, NetworkSpace? space)
    {
        var credentials = context.Workspace.Credentials;
        var token = Path.Combine(credentials.Folder, $"{name}.token");
        File.WriteAllText(token, credentials.Mint(name, context.Time.GetUtcNow()));
        string[] command =
        [
            context.Pico.Agent, "agent", "--name", name, "--endpoints", $"{name}/tcp://127.0.0.1:{servicePort}", "--connections", "1",
            "--server", $"wss://{balancerHost}:{_balancerPort}", "--server-tls.ca-file", credentials.Certificate,
            "--server-tls.server-name", Credentials.ServerName, "--token-file", token, "--http-proxy", "none", "--grace-period", "1s",
        ];
        return space is null ? new(name, command[0], command[1..], context.Time) : new(name, Tool.Find("ip"), space.Exec(command), context.Time);
    }

    /// <summary>Starts HAProxy in front of the nodes.</summary>
    public void StartBalancer() => _balancer = StartHAProxy($"127.0.0.1:{_balancerPort}");

    /// <summary>Starts another HAProxy at the vendor's end of <paramref name="line"/>.</summary>
    public ManagedProcess StartBalancer(Line line) => StartHAProxy($"{Line.CloudHost}:{_balancerPort} namespace {line.Cloud.Name}");

    /// <summary>Ends HAProxy as a crash does.</summary>
    public async Task KillBalancerAsync()
    {
        if (_balancer is null)
            return;
        await _balancer.KillAsync();
        await _balancer.DisposeAsync();
        _balancer = null;
    }

    /// <summary>Waits until the sum of a metric over all nodes is right, but not for ever. Gives the last sum.</summary>
    public async Task<double> WaitForAsync(string metric, Predicate<double> isRight, CancellationToken cancellationToken)
    {
        for (var start = context.Time.GetTimestamp(); ; await Task.Delay(TimeSpan.FromSeconds(1), context.Time, cancellationToken))
        {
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
        await KillBalancerAsync();
        foreach (var part in _parts)
            await part.DisposeAsync();
    }

    private ManagedProcess StartHAProxy(string bind)
    {
        var path = Path.Combine(context.Workspace.Temporary, $"haproxy-{Guid.NewGuid():N}.cfg");
        File.WriteAllText(path, $"""
            global
              nbthread 1
              maxconn 8000
            listen tunnels
              mode tcp
              maxconn 8000
              balance roundrobin
              option redispatch
              timeout connect 5s
              timeout client 1h
              timeout server 1h
              bind {bind}
              {string.Join("\n  ", Nodes.Select(node => $"server {node.Name} 127.0.0.1:{node.Ports.Upstream}"))}

            """);
        return new ManagedProcess("HAProxy", Tool.Find("haproxy"), ["-db", "-f", path], context.Time);
    }
}
