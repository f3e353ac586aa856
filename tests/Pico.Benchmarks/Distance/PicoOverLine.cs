using System.Security.Cryptography;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Targets;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Distance;

/// <summary>How Pico is set up on its line.</summary>
/// <param name="Programs">The executables.</param>
/// <param name="Credentials">The certificate of its nodes.</param>
internal sealed record PicoSetup(PicoExecutables Programs, Credentials Credentials)
{
    /// <summary>The kernel refuses BBR.</summary>
    public bool WithoutBbr { get; init; }

    /// <summary>HAProxy ends the tunnels' TCP connections in front of the nodes.</summary>
    public bool BehindHAProxy { get; init; }

    /// <summary>Both tunnels end at the node that has no clients.</summary>
    public bool Relayed { get; init; }

    /// <summary>The agent's <c>max-bandwidth</c>; null for none.</summary>
    public string? MaxBandwidth { get; init; }

    /// <summary>Idle connections fill half of what the clients' server admits.</summary>
    public bool IsHalfFull { get; init; }

    /// <summary>How many agents serve the same endpoints, as a Deployment's sidecars do.</summary>
    public int Replicas { get; init; } = 1;
}

/// <summary>Two nodes in the cloud, and an agent at the site with a <c>wss://</c> tunnel to each. Clients use the first node's ports.</summary>
internal sealed class PicoOverLine(Line line, PicoSetup setup, TimeProvider time) : IAsyncDisposable
{
    public const int HttpPort = 7001;
    public const int TcpPort = 7002;
    public const int EchoPort = 7003;
    public const int GrpcPort = 7004;

    private const int Registrations = 8; // four endpoints on two tunnels

    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly Stack<BackgroundProcess> _processes = [];
    private readonly IdleConnections _idle = new();
    private HAProxy? _balancer;

    /// <summary>The most resident memory that the agent has had, in bytes.</summary>
    public long AgentPeakBytes => ProcessUsage.Read(_processes.Peek().Id).PeakResidentBytes;

    /// <summary>Starts everything, and waits until the tunnels are where they belong and a request is answered.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var gossipKey = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        var ports = $"http=127.0.0.1:{HttpPort},tcp=127.0.0.1:{TcpPort},echo=127.0.0.1:{EchoPort},grpc=127.0.0.1:{GrpcPort}";
        StartNode(1, gossipKey, "--proxy.ports", ports);
        StartNode(2, gossipKey);
        int[] nodes = setup.Relayed ? [2] : [1, 2];
        if (setup.BehindHAProxy)
            _balancer = await HAProxy.StartAsync(string.Concat(nodes.Select(ListenFor)), line.Cloud.Launcher);
        foreach (var node in nodes)
            await WaitForAsync(line.Cloud, AdminPort(node), "/ready", _ => true, cancellationToken);

        for (var replica = 1; replica <= setup.Replicas; replica++)
            StartAgent(replica, nodes);
        foreach (var node in nodes)
            await WaitForAsync(line.Cloud, AdminPort(node), "/metrics", page => MetricsPage.Sum(page, "pico_tunnels") > 0, cancellationToken);

        // An earlier request could leave an idle stream that takes the way through the other node.
        for (var replica = 1; replica <= setup.Replicas; replica++)
            await WaitForAsync(line.Site, AgentPort(replica), "/metrics", HasRegisteredAll, cancellationToken);
        await WaitForAsync(line.Cloud, HttpPort, "/1", _ => true, cancellationToken);
        await WaitForAsync(line.Cloud, TcpPort, "/1", _ => true, cancellationToken);
        if (setup.IsHalfFull)
            await _idle.OpenAsync(line.Cloud, EchoPort, cancellationToken);
    }

    /// <summary>What the processes have said last.</summary>
    public string LastLines() => string.Join('\n', _processes.Select(process => $"{process.Name}:\n{process.LastLines()}"));

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes)
        {
            await process.KillAsync();
            await process.DisposeAsync();
        }

        _idle.Dispose();
        await (_balancer?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private static bool HasRegisteredAll(string metrics) => MetricsPage.Sum(metrics, "pico_agent_registrations") == Registrations;

    private static int AgentPort(int replica) => 7100 + replica;

    private static int UpstreamPort(int node) => 8001 + (100 * node);

    private static int GossipPort(int node) => 8002 + (100 * node);

    private static int AdminPort(int node) => 8003 + (100 * node);

    private static int BalancerPort(int node) => 8004 + (100 * node);

    private static string ListenFor(int node) => HAProxy.Listen(
        $"node-{node}", $"{Line.CloudHost}:{BalancerPort(node)}", [$"{Line.CloudHost}:{UpstreamPort(node)}"],
        "timeout connect 5s", "timeout client 5m", "timeout server 5m");

    private void StartNode(int node, string gossipKey, params string[] more) => Start($"node {node}", line.Cloud, [
        "env", .. ContainerMemory.LimitTo(ContainerMemory.OfServer).Select(static variable => $"{variable.Key}={variable.Value}"),
        setup.Programs.Server, "server", "--node-id", $"node-{node}", "--proxy.bind-addr", "127.0.0.1:0",
        "--upstream.bind-addr", $"{Line.CloudHost}:{UpstreamPort(node)}", "--admin.bind-addr", $"127.0.0.1:{AdminPort(node)}",
        "--upstream.tls.certificate-file", setup.Credentials.Certificate, "--upstream.tls.key-file", setup.Credentials.Key,
        "--cluster.bind-addr", $"127.0.0.1:{GossipPort(node)}", "--cluster.join", $"127.0.0.1:{GossipPort(1)},127.0.0.1:{GossipPort(2)}",
        "--cluster.key", gossipKey, .. more]);

    private void StartAgent(int replica, int[] nodes)
    {
        var endpoints = $"http/127.0.0.1:{SiteService.HttpPort},tcp/tcp://127.0.0.1:{SiteService.HttpPort},"
            + $"echo/tcp://127.0.0.1:{SiteService.EchoPort},grpc/h2c://127.0.0.1:{SiteService.GrpcPort}";
        var servers = nodes.Select(node => $"wss://{Line.CloudHost}:{(setup.BehindHAProxy ? BalancerPort(node) : UpstreamPort(node))}");
        string[] limit = setup.MaxBandwidth is { } rate ? ["--max-bandwidth", rate] : [];
        Start($"agent {replica}", line.Site, [
            setup.Programs.Agent, "agent", "--endpoints", endpoints, "--server", string.Join(',', servers), "--http-proxy", "none",
            "--server-tls.ca-file", setup.Credentials.Certificate, "--server-tls.server-name", Credentials.ServerName,
            "--bind-addr", $"127.0.0.1:{AgentPort(replica)}", .. limit]);
    }

    private void Start(string name, NetworkSpace space, string[] command) =>
        _processes.Push(BackgroundProcess.StartDaemon(name, [.. space.Launcher, .. command]));

    private async Task WaitForAsync(NetworkSpace space, int port, string path, Func<string, bool> isRight, CancellationToken cancellationToken)
    {
        using var client = new LineClient(space, "127.0.0.1", port);
        for (var start = time.GetTimestamp(); time.GetElapsedTime(start) < StartTimeout; await Task.Delay(PollInterval, time, cancellationToken))
        {
            foreach (var process in _processes)
                process.ThrowIfExited();
            if (await client.TryReadAsync(path, cancellationToken) is { } page && isRight(page))
                return;
        }

        throw new BenchmarkException($"Port {port} gave no good answer for {path} within {StartTimeout.TotalSeconds} s.\n{LastLines()}");
    }
}
