using System.Net;
using Pico.Server.Limits.Idle;
using Pico.Server.Limits.Memory;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using static Pico.Tests.Fixtures.Proxy.ExchangeScene;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Proxy.Connections;

/// <summary>What clients see of a server whose memory or connections are used up, on each way of HTTP.</summary>
public sealed class FullServerTests
{
    private static readonly (string, string)[] Get =
        [(":method", "GET"), (":scheme", "http"), (":authority", "localhost"), (":path", "/"), ("x-pico-endpoint", "web")];

    private readonly TaskCompletionSource _hasArrived = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _mayAnswer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory(Timeout = 120_000)]
    [InlineData(Lean)]
    [InlineData(Secure)]
    [InlineData(HandedOver)]
    public async Task IdleConnection_GivesWayToANewcomer_ButNotOneWithARequestOrTheStartOfOne(string way)
    {
        await using var scene = await StartAsync(way);
        await scene.AddAgentAsync(ServeAsync);
        var (running, begun, idle) = (await VisitAsync(scene), await VisitAsync(scene), await VisitAsync(scene));
        await running.SendAsync(Head("GET /slow"));
        await begun.SendAsync(Head("GET /")[..^2]);
        await _hasArrived.Task;
        await Task.Delay(IdleConnections.LeastIdleTime * 1.5, PacedClock.Shared, Stop);

        var others = TestLimits.FillMemory(scene.OfClients, MemoryPriority.Stream);
        // Kestrel does not report the start of a request. So there the first newcomer asks that connection to close after its request.
        await using var first = await ConnectAsync(scene.OfClients.Server.ProxyAddress.Port);
        await using var second = await ConnectAsync(scene.OfClients.Server.ProxyAddress.Port);

        Assert.Equal(0, await idle.Stream.ReadAsync(new byte[1], Stop));
        others.Release();
        _mayAnswer.SetResult();
        await begun.SendAsync("\r\n");
        Assert.Equal(("200", "200"), (await WaysIn.ReadOutcomeAsync(running), await WaysIn.ReadOutcomeAsync(begun)));
    }

    [Fact(Timeout = 120_000)]
    public async Task IdleHttp2Connection_GivesWayWithGoAway_ButNotOneWithAStream()
    {
        await using var scene = await StartAsync(Lean);
        await scene.AddAgentAsync(ServeAsync);
        using var running = await Http2Client.ConnectAsync(scene.OfClients.Server.ProxyAddress);
        await running.SendHeadAsync(1, [.. Get[..3], (":path", "/slow"), Get[4]], endStream: true);
        await _hasArrived.Task;
        using var idle = await VisitByHttp2Async(scene);
        await Task.Delay(IdleConnections.LeastIdleTime * 1.5, PacedClock.Shared, Stop);

        TestLimits.FillMemory(scene.OfClients, MemoryPriority.Stream);
        await scene.ConnectAsync();

        Assert.Equal("goaway 0", await idle.OutcomeAsync(3));
        _mayAnswer.SetResult();
        Assert.Equal("200", await running.OutcomeAsync(1));
    }

    [Fact(Timeout = 120_000)]
    public async Task IdleConnection_GivesWayAtTheLimitOfConnectionsToo()
    {
        await using var scene = await StartAsync(Lean, configure: static options => options.Proxy.MaxConnections = 1);
        await scene.AddAgentAsync(ServeAsync);
        var idle = await VisitAsync(scene);
        await Task.Delay(IdleConnections.LeastIdleTime * 1.5, PacedClock.Shared, Stop);

        await VisitAsync(scene);

        Assert.Equal(0, await idle.Stream.ReadAsync(new byte[1], Stop));
    }

    [Fact(Timeout = 120_000)]
    public async Task Newcomer_WithoutRoomToStayIdle_IsServedAndToldThatItsConnectionCloses()
    {
        await using var scene = await StartAsync(Lean);
        await scene.AddAgentAsync(ServeAsync);
        var ledger = scene.OfClients.Get<MemoryLedger>();
        Assert.True(ledger.TryTake(new(Heap: 0, Native: ledger.LastTenth), MemoryPriority.Connection, out var recent));
        ledger.RecordIdle(default, new(recent.Cost, Buffers: 0, IsClosing: false));

        var (client, _) = await scene.ConnectAsync();
        await client.SendAsync(Head("GET /"));
        using var http2 = await Http2Client.ConnectAsync(scene.OfClients.Server.ProxyAddress);
        await http2.SendHeadAsync(1, Get, endStream: true);
        HashSet<string> outcomes = [];
        while (!outcomes.Contains("closed"))
            outcomes.Add(await http2.OutcomeAsync(1));

        Assert.Matches("(?s)^HTTP/1.1 200 .*Connection: close", await client.ReadToEndAsync());
        Assert.Equal(["200", "closed", "goaway 0"], outcomes.Order());
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Lean, false)]
    [InlineData(Secure, false)]
    [InlineData(Lean, true)]
    public async Task NewClient_ThatWritesHeadAndBodyApart_Gets503(string way, bool isAtMaxConnections)
    {
        await using var scene = await StartAsync(way, configure: options => options.Proxy.MaxConnections = isAtMaxConnections ? 1 : 0);
        await scene.AddAgentAsync(ServeAsync);
        await (await scene.ConnectAsync()).Client.SendAsync(Head("GET /slow"));
        await _hasArrived.Task;
        if (!isAtMaxConnections)
            TestLimits.FillMemory(scene.OfClients, MemoryPriority.Stream);

        var (client, socket) = await scene.ConnectAsync();
        await client.SendAsync(Head("POST /", "Content-Length: 30000"));
        await Eventually.TrueAsync(() => socket.Available > 0);
        for (var piece = 0; piece < 3; piece++)
            await client.SendAsync(new string('x', 10_000));

        Assert.Matches("(?s)^HTTP/1.1 503 .*overloaded", await client.ReadToEndAsync());
        _mayAnswer.SetResult();
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Lean, "http")]
    [InlineData(Secure, "https")]
    public async Task NewHttp2Client_Gets503(string way, string scheme)
    {
        await using var scene = await StartAsync(way);
        await scene.AddAgentAsync(ServeAsync);
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = { RemoteCertificateValidationCallback = (_, _, _, _) => true } })
        {
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
            DefaultRequestHeaders = { { "x-pico-endpoint", "web" } },
        };
        TestLimits.FillMemory(scene.OfClients, MemoryPriority.Stream);

        using var response = await client.GetAsync($"{scheme}://{scene.OfClients.Server.ProxyAddress}/", Stop);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
    }

    [Fact(Timeout = 120_000)]
    public async Task Http2Connection_ThatOnlyPings_EndsAtTheKeepAliveTimeout_ButNotOneWithASilentStream()
    {
        await using var scene = await StartAsync(Lean, configure: static options => options.Proxy.KeepAliveTimeout = TimeSpan.FromSeconds(2));
        await scene.AddAgentAsync(ServeAsync);
        using var running = await Http2Client.ConnectAsync(scene.OfClients.Server.ProxyAddress);
        await running.SendHeadAsync(1, [.. Get[..3], (":path", "/slow"), Get[4]], endStream: true);
        await _hasArrived.Task;
        using var idle = await VisitByHttp2Async(scene);

        var ending = idle.OutcomeAsync(3);
        while (await Task.WhenAny(ending, Task.Delay(TimeSpan.FromMilliseconds(300), PacedClock.Shared, Stop)) != ending)
            await Record.ExceptionAsync(() => idle.SendAsync(Http2Type.Ping, flags: 0, stream: 0, new byte[8]));

        Assert.Equal("goaway 0", await ending);
        _mayAnswer.SetResult();
        Assert.Equal("200", await running.OutcomeAsync(1));
    }

    private static async Task<ClientProxyCaller> VisitAsync(ExchangeScene scene)
    {
        var (client, _) = await scene.ConnectAsync();
        await client.SendAsync(Head("GET /"));
        Assert.Equal("200", await WaysIn.ReadOutcomeAsync(client));
        return client;
    }

    private static async Task<Http2Client> VisitByHttp2Async(ExchangeScene scene)
    {
        var client = await Http2Client.ConnectAsync(scene.OfClients.Server.ProxyAddress);
        await client.SendHeadAsync(1, Get, endStream: true);
        Assert.Equal("200", await client.OutcomeAsync(1));
        return client;
    }

    private async Task ServeAsync(TunnelStream stream)
    {
        while (await Fixtures.Server.TestService.ReadHeadAsync(stream) is { } head)
        {
            if (head.StartsWith("GET /slow", StringComparison.Ordinal))
            {
                _hasArrived.SetResult();
                await _mayAnswer.Task;
            }

            await WriteAsync(stream, Ok);
        }
    }
}
