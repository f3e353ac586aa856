using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Agent.Memory;
using Pico.Server.Cluster;
using Pico.Server.Errors;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Opening;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using static Pico.Tests.Fixtures.Server.PortClients;
using TestService = Pico.Tests.Fixtures.Agent.TestService;

namespace Pico.Tests.Agent.Serving;

/// <summary>Real agents, and a service that closes each connection. So each request comes with an OPEN.</summary>
public sealed class EarlyRequestTests : IAsyncDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = PacedClock.RealPatience };
    private readonly ConcurrentQueue<string> _arrived = new();
    private readonly List<RunningAgent> _agents = [];
    private readonly TestService _service;
    private TestCluster _cluster = null!;
    private TestServer _clientsNode = null!;

    public EarlyRequestTests() => _service = new() { Serve = ServeAsync };

    [Theory(Timeout = 180_000)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Requests_BesideAFullAgentOrARefusingService_ArriveOnce(bool isRelayed, bool isFull)
    {
        using var closed = Reserve(out var refusingPort);
        using var log = new RecordingLogger();
        await StartAsync(isRelayed);
        await AddAgentAsync(_service.Port);
        await GetAsync("/first");
        await (isFull ? AddFullAgentAsync(log) : AddAgentAsync(refusingPort, log: log));

        await Task.WhenAll(Enumerable.Range(0, 60).Select(number => GetAsync($"/{number}")));

        Assert.Equal(61, _arrived.Count);
        Assert.Distinct(_arrived);
        Assert.Contains("Cannot reach the service for web", log.ToString(), StringComparison.Ordinal);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Request_AtAHandlerThatOutlastsTheConnectTimeout_ArrivesOnce(bool isRelayed)
    {
        await StartAsync(isRelayed, connectTimeout: TimeSpan.FromSeconds(3));
        await AddAgentAsync(_service.Port);
        await AddAgentAsync(_service.Port);
        await GetAsync("/first");

        await GetAsync("/slow");

        Assert.Equal(2, _arrived.Count);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Requests_AreCountedAndLoggedWithAllTheirBytes(bool isRelayed)
    {
        using var folder = new TempFolder();
        var file = folder.File("connections.log");
        await StartAsync(isRelayed);
        await AddAgentAsync(_service.Port, options => options.ConnectionLog = file);

        for (var number = 0; number < 3; number++)
            await GetAsync($"/{number}");

        var bytes = _arrived.Sum(static head => head.Length);
        Assert.Equal(bytes, _clientsNode.Get<ServerMetrics>().TrafficOf("web").Sent);
        if (isRelayed)
            Assert.Equal(bytes, _cluster[0].Get<ClusterMetrics>().Traffic.Sent);
        await _agents[0].StopAsync();
        Assert.Equal(bytes, (await File.ReadAllLinesAsync(file, Stop)).Sum(BytesToService));

        static long BytesToService(string line) => JsonElement.Parse(line).TryGetProperty("bytesToService", out var count) ? count.GetInt64() : 0;
    }

    [Fact(Timeout = 180_000)]
    public async Task Requests_UnderABandwidthLimit_KeepToIt()
    {
        const int BytesPerSecond = 20_000;
        await StartAsync(isRelayed: false);
        await AddAgentAsync(_service.Port, options => options.MaxBandwidth = 8 * BytesPerSecond);
        var began = PacedClock.Shared.GetTimestamp();

        for (var number = 0; number < 6; number++)
            await GetAsync($"/{new string('a', 7000)}");

        Assert.InRange(PacedClock.Shared.GetElapsedTime(began), TimeSpan.FromSeconds(1.5), TimeSpan.MaxValue);
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        foreach (var agent in _agents)
            await agent.DisposeAsync();
        await _cluster.DisposeAsync();
        _service.Dispose();
    }

    private async Task StartAsync(bool isRelayed, TimeSpan? connectTimeout = null)
    {
        _cluster = await TestCluster.StartAsync(isRelayed ? 2 : 1, options => options.Proxy.ConnectTimeout = connectTimeout ?? TimeSpan.FromMinutes(1));
        _clientsNode = _cluster[isRelayed ? 1 : 0];
        _http.DefaultRequestHeaders.Add("x-pico-endpoint", "web");
    }

    private async Task AddAgentAsync(int port, Action<AgentOptions>? configure = null, RecordingLogger? log = null)
    {
        var options = new AgentOptions
        {
            Endpoints = EndpointSpecParser.Parse([$"web/http://127.0.0.1:{port}"], []),
            Servers = [new($"ws://{_cluster[0].Server.UpstreamAddress}")],
            Connections = 1,
            GracePeriod = TimeSpan.FromSeconds(1),
        };
        configure?.Invoke(options);
        _agents.Add(await RunningAgent.StartAsync(options, log));
        await _cluster.KnowAsync("web", _agents.Count);
    }

    private async Task AddFullAgentAsync(RecordingLogger log)
    {
        await AddAgentAsync(_service.Port, log: log, configure: options =>
        {
            options.Memory = new MemoryPlan(Heap: 6 << 20, IsLimited: true);
            options.Endpoints = [.. options.Endpoints, _service.Spec("idle")];
        });
        await _cluster.KnowAsync("idle", 1);
        Assert.True(_cluster[0].Get<RouteTable>().TryGet("idle", out var idle));
        var connector = _cluster[0].Get<UpstreamConnector>();
        await Eventually.TrueAsync(async () => await connector.ConnectHereAsync(idle, client: null, Stop) is { Error: ProxyError.Overloaded });
    }

    private async Task GetAsync(string path) => Assert.Equal("ok", await _http.GetStringAsync($"http://{_clientsNode.Server.ProxyAddress}{path}", Stop));

    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        var (head, buffer) = ("", new byte[16 * 1024]);
        while (!head.EndsWith("\r\n\r\n", StringComparison.Ordinal))
            head += Encoding.ASCII.GetString(buffer, 0, await stream.ReadAtLeastAsync(buffer, 1));
        _arrived.Enqueue(head);
        if (head.StartsWith("GET /slow", StringComparison.Ordinal))
            await Task.Delay(TimeSpan.FromSeconds(3.5), PacedClock.Shared);
        await stream.WriteAsync("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok"u8.ToArray());
    }
}
