using System.Net;
using System.Net.WebSockets;
using Pico.Benchmarks.Scale.Processes;
using Pico.Benchmarks.Scale.Quiet;
using Pico.Benchmarks.Soak;

namespace Pico.Benchmarks.Scale.Clusters;

/// <summary>A workload cluster's key set, and a token that it has signed.</summary>
internal sealed record Store(string Jwks, string Token);

/// <summary>A server process that watches PicoWorkloadClusters, and a client of its upstream port.</summary>
internal sealed class WatchingServer(ScaleContext context, IReadOnlyList<Store> stores, ResourceFeed? feed = null) : IAsyncDisposable
{
    /// <summary>How often each of the compared steps takes its turn.</summary>
    public const int Rounds = 21;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly ResourceFeed _feed = feed ?? new();
    private readonly HttpClient _client = new(CreateHandler(context));
    private PicoNode? _node;
    private int _handshakes;

    /// <summary>How many resources it gets.</summary>
    public int Count => stores.Count;

    /// <summary>Its private memory.</summary>
    public long Bytes => _node!.ReadUsage().AnonymousBytes;

    /// <summary>The address of its proxy port.</summary>
    public string Proxy => $"127.0.0.1:{_node!.Ports.Proxy}";

    /// <summary>For each case, the median of its server's CPU for one step, in microseconds.</summary>
    public static async Task<double[]> MeasureInTurnsAsync(int times, (WatchingServer Server, Func<WatchingServer, Task> Step)[] cases)
    {
        var samples = Array.ConvertAll(cases, _ => new List<double>());
        for (var round = 0; round < Rounds; round++)
        {
            foreach (var ((server, step), own) in cases.Zip(samples))
                own.Add(await server.MeasureAsync(times, step));
        }

        return [.. samples.Select(own => Median.Of(own))];
    }

    /// <summary>Starts the server without any resource.</summary>
    public async Task StartAsync(string logLevel, CancellationToken cancellationToken, params string[] more)
    {
        var ports = NodePorts.Take(1)[0];
        var config = Path.Combine(context.Workspace.Credentials.Folder, $"kubeconfig-{ports.Admin}");
        await _feed.StartAsync(config, cancellationToken);
        string[] options =
        [
            "--kube-config", config, "--cluster.kubernetes.revoked-config-map", "revoked",
            "--cluster.bind-addr", $"127.0.0.1:{ports.Gossip}", "--log.level", logLevel, .. more,
        ];
        _node = await PicoNode.StartAsync($"server-{Count}", context, ports, options, cancellationToken);
        _client.BaseAddress = new($"https://127.0.0.1:{ports.Upstream}/pico/v1/tunnel");
    }

    /// <summary>Creates the resources, each after the previous one has admitted its token. Returns the longest wait.</summary>
    public async Task<TimeSpan> ApplyAsync(CancellationToken cancellationToken)
    {
        var waits = new List<TimeSpan>();
        foreach (var store in stores)
        {
            var start = context.Time.GetTimestamp();
            _feed.Add(store.Jwks);
            do
            {
                if (context.Time.GetElapsedTime(start) > Patience)
                    throw new BenchmarkException($"A resource admits nobody after {Patience.TotalSeconds} s.\n{_node!.LastLines()}");
                await Task.Delay(TimeSpan.FromMilliseconds(5), context.Time, cancellationToken);
            }
            while (await AskAsync(store.Token, cancellationToken) != HttpStatusCode.UpgradeRequired);
            waits.Add(context.Time.GetElapsedTime(start));
        }

        return waits.Max();
    }

    /// <summary>Starts an agent, and waits until it has registered its <paramref name="endpoints"/>. The caller ends it.</summary>
    public async Task<BackgroundProcess> StartAgentAsync(string token, string endpoints, CancellationToken cancellationToken)
    {
        var expected = _node!.Registered + endpoints.Split(',').Length;
        string[] command =
        [
            context.Pico.Agent, "agent", "--server", _node.TunnelUrl, "--server-tls.ca-file", context.Workspace.Credentials.Certificate,
            "--http-proxy", "none", "--connections", "1", "--token", token, "--endpoints", endpoints,
        ];
        var agent = BackgroundProcess.StartDaemon("agent", command);
        try
        {
            await _node.WaitForMetricAsync("pico_registrations", expected, Patience, cancellationToken);
            return agent;
        }
        catch
        {
            await agent.DisposeAsync();
            throw;
        }
    }

    /// <summary>The bytes on its heap after a full collection. Its <c>TMPDIR</c> must be the workspace.</summary>
    public async Task<double> ReadLiveHeapAsync(CancellationToken cancellationToken)
    {
        await FullCollection.RunAsync(context.Workspace.Temporary, _node!.ProcessId, cancellationToken);
        return FullCollection.ReadLiveBytes(await _node.ReadMetricsAsync(cancellationToken)) ?? throw new BenchmarkException("The heap has no metrics.");
    }

    /// <summary>Opens a new TLS connection and WebSocket with the next cluster's token.</summary>
    public async Task HandshakeAsync(CancellationToken cancellationToken)
    {
        using var socket = new ClientWebSocket();
        socket.Options.AddSubProtocol("pico.v1");
        socket.Options.SetRequestHeader("Authorization", $"Bearer {stores[_handshakes++ % Count].Token}");
        await socket.ConnectAsync(new($"{_node!.TunnelUrl}/pico/v1/tunnel"), _client, cancellationToken);
    }

    /// <summary>Presents a token that must be refused.</summary>
    public async Task RefuseAsync(string token, CancellationToken cancellationToken)
    {
        if (await AskAsync(token, cancellationToken) is not HttpStatusCode.Unauthorized and var status)
            throw new BenchmarkException($"A stranger's token got {status}.");
    }

    /// <summary>The server's CPU for one <paramref name="step"/>, in microseconds.</summary>
    public async Task<double> MeasureAsync(int times, Func<WatchingServer, Task> step)
    {
        var activity = new Activity(_node!.ProcessId);
        for (var i = 0; i < times; i++)
            await step(this);
        return activity.CpuSince().TotalMicroseconds / times;
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        if (_node is not null)
            await _node.DisposeAsync();
        await _feed.DisposeAsync();
    }

    // The upstream port resets a connection that has not become a tunnel in time, also in the middle of a request.
    private static SocketsHttpHandler CreateHandler(ScaleContext context)
    {
        var handler = context.Workspace.Credentials.CreateHandler();
        handler.PooledConnectionLifetime = TimeSpan.FromSeconds(5);
        return handler;
    }

    private async Task<HttpStatusCode> AskAsync(string token, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage { Headers = { Authorization = new("Bearer", token) } };
        using var response = await _client.SendAsync(request, cancellationToken);
        return response.StatusCode;
    }
}
