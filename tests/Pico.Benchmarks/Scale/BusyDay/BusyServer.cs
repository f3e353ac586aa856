using System.Net;
using Pico.Benchmarks.Distance;
using Pico.Benchmarks.Processes;
using Pico.Benchmarks.Scale.Processes;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Scale.BusyDay;

/// <summary>One server with a memory limit, its agents, their services and a forwarder. All run at the cloud's end of a long line.</summary>
internal sealed class BusyServer(ScaleContext context, DaySize size) : IAsyncDisposable
{
    /// <summary>The healthy HTTP endpoints.</summary>
    public const string Api = "api", Logs = "logs", Files = "files", Shop = "shop";

    /// <summary>The forwarder's port, whose service echoes.</summary>
    public const int DatabasePort = 5432;

    // The network namespace is its own, so every port is free.
    private static readonly NodePorts ServerPorts = new(Proxy: 8000, Upstream: 8001, Admin: 8003, Gossip: 8002);

    private readonly DisposableStack _parts = new();

    /// <summary>The proxy port, as nearby clients reach it.</summary>
    public static IPEndPoint Proxy { get; } = new(IPAddress.Loopback, ServerPorts.Proxy);

    /// <summary>The upstream port.</summary>
    public static IPEndPoint Upstream { get; } = new(IPAddress.Loopback, ServerPorts.Upstream);

    public DaySize Size => size;

    public TimeProvider Time => context.Time;

    public Line Line { get; private set; } = null!;

    public SiteService Service { get; private set; } = null!;

    public PicoNode Node { get; private set; } = null!;

    /// <summary>Starts everything. The <paramref name="hung"/> services have an agent of their own.</summary>
    public async Task StartAsync(IReadOnlyList<HungService> hung, CancellationToken cancellationToken)
    {
        Line = _parts.Add(await Line.CreateAsync(new(RoundTripMilliseconds: 80, Megabits: 200), Time));
        // Loopback's large packets would hide what a small receive buffer does to nearby clients.
        await Line.Cloud.RunAsync("ip link set lo mtu 1500");
        Service = _parts.Add(new SiteService(Line.Cloud));
        await Service.StartAsync(cancellationToken);
        var limited = context with { Space = Line.Cloud, NodeEnvironment = ContainerMemory.LimitTo(size.MemoryLimit) };
        Node = _parts.Add(await PicoNode.StartAsync("server", limited, ServerPorts, [], cancellationToken));

        string[] healthy = [.. new[] { Api, Logs, Files, Shop }.Select(HttpEndpoint), $"db/tcp://127.0.0.1:{SiteService.EchoPort}"];
        _parts.Add(StartAgent("healthy", healthy));
        if (hung.Count > 0)
            _parts.Add(StartAgent("hung", hung.Select(one => one.IsGrpc ? $"{one.Id}/h2c://127.0.0.1:{SiteService.GrpcPort}" : HttpEndpoint(one.Id))));
        await Node.WaitForMetricAsync("pico_endpoints", healthy.Length + hung.Count, BackgroundProcess.StartPatience, cancellationToken);

        var forwarder = _parts.Add(Start("forward", ["forward", $"{DatabasePort}=db", "--server", $"ws://{Proxy}", "--http-proxy", "none"]));
        await forwarder.WaitForLogAsync("Forwarding ");
    }

    /// <summary>Describes an endpoint of the HTTP service to an agent.</summary>
    public static string HttpEndpoint(string id) => $"{id}/127.0.0.1:{SiteService.HttpPort}";

    /// <summary>Starts an agent with one tunnel. The caller ends it.</summary>
    public BackgroundProcess StartAgent(string name, IEnumerable<string> endpoints) => Start(name, [
        "agent", "--name", name, "--endpoints", string.Join(',', endpoints), "--server", Node.TunnelUrl, "--connections", "1", "--grace-period", "1s",
        .. context.Workspace.Credentials.AgentArguments]);

    /// <summary>Creates a client on the server's loopback, with that <paramref name="source"/> address.</summary>
    public KeepAliveClient NewNearbyClient(string endpoint, IPAddress? source = null) => new(Line.Cloud, source, Proxy, endpoint, Time);

    /// <summary>Creates a client at the far end of the line.</summary>
    public KeepAliveClient NewDistantClient(string endpoint) => new(Line.Site, null, new(IPAddress.Parse(Line.CloudHost), Proxy.Port), endpoint, Time);

    /// <summary>Reads how much of their share of the memory the clients hold, from 0 to 1.</summary>
    public async Task<double> ReadFullnessAsync(CancellationToken cancellationToken)
    {
        Node.ThrowIfExited();
        var page = await Node.ReadMetricsAsync(cancellationToken);
        var clients = string.Join('\n', page.Split('\n').Where(line => line.Contains("part=\"clients\"", StringComparison.Ordinal)));
        return MetricsPage.Sum(clients, "pico_memory_held_bytes") / MetricsPage.Sum(clients, "pico_memory_planned_bytes") ?? 0;
    }

    /// <summary>Waits for <paramref name="pause"/>. Returns false as soon as <paramref name="stop"/> is cancelled.</summary>
    public async Task<bool> PauseAsync(TimeSpan pause, CancellationToken stop)
    {
        await Task.Delay(pause, Time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !stop.IsCancellationRequested;
    }

    public ValueTask DisposeAsync() => _parts.DisposeAsync();

    private BackgroundProcess Start(string name, string[] arguments) =>
        BackgroundProcess.StartDaemon(name, [.. Line.Cloud.Launcher, context.Pico.Agent, .. arguments]);
}
