using System.Net;
using System.Text;
using Pico.Server.Limits;
using Pico.Server.Limits.Memory;
using Pico.Server.Proxy.Sites;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Proxy.Sites;

/// <summary>Each entrance takes its reservation, is refused where that does not fit, and gives it back.</summary>
public sealed class MemoryShareTests
{
    private static readonly byte[] Request = Encoding.ASCII.GetBytes("GET / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: big-quick\r\n\r\n");
    private static readonly StreamOpen Database = new() { EndpointId = "big-db", Protocol = EndpointProtocol.Tcp };

    [Fact(Timeout = 120_000)]
    public async Task Server_ThatIsFull_RefusesNewStreams_ButServesOpenOnesAndAgents()
    {
        await using var scene = await StartAsync(servers: 1);
        var (server, port) = (scene.OfClients, (await scene.OfClients.PortAsync("big-db")).Port);
        await using var open = await ConnectAsync(port);
        await open.EchoAsync();

        var others = TestLimits.FillMemory(server, MemoryPriority.Stream);

        await AssertTurnedAwayAsync(port, "ping");
        await using (var refused = await ConnectAsync(server.Server.ProxyAddress.Port))
            await AskAsync(refused, "HTTP/1.1 503");
        await open.EchoAsync();
        await scene.ServeAsync("small", "small-db", TestAgent.EchoAsync, EndpointProtocol.Tcp);
        Assert.Equal(2, server.Get<LimitMetrics>().Hits(Limit.Connections));
        Assert.Contains("MiB holds no more. Raise it", SiteScene.LimitEventsOf(server).First(), StringComparison.Ordinal);
        others.Release();
        await using var admitted = await ConnectAsync(port);
        await admitted.EchoAsync();
    }

    [Fact(Timeout = 120_000)]
    public async Task Endpoint_ThatHoldsMuch_LeavesTheLastTenthToAnotherOfItsSite_AndIsNamed()
    {
        await using var scene = await StartAsync(servers: 1);
        var (server, port) = (scene.OfClients, (await scene.OfClients.PortAsync("big-db")).Port);
        var (ledger, database) = (server.Get<MemoryLedger>(), scene.Routes.Endpoints.Single(endpoint => endpoint.EndpointId == "big-db"));

        Assert.True(server.Get<MemoryShare>().TryTakeFor(database, new(Heap: 0, Native: ledger.LastTenth + 1), ofConnection: 0, out _));

        await AssertTurnedAwayAsync(port, "ping");
        await using var other = await ConnectAsync(server.Server.ProxyAddress.Port);
        await AskAsync(other, "HTTP/1.1 200");
        await AskAsync(other, "HTTP/1.1 200");
        var logged = Assert.Single(SiteScene.LimitEventsOf(server));
        Assert.Contains("endpoints that hold less than big-db. Largest user: workload cluster big", logged, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task Endpoint_BesideIdleConnectionsThatCannotGiveWayYet_LeavesRoomForAnother()
    {
        await using var scene = await StartAsync(servers: 1);
        var (ledger, memory) = (scene.OfClients.Get<MemoryLedger>(), scene.OfClients.Get<MemoryShare>());
        var database = scene.Routes.Endpoints.Single(endpoint => endpoint.EndpointId == "big-db");
        Assert.True(ledger.TryTake(new(Heap: 0, Native: ledger.LastTenth / 2), MemoryPriority.Connection, out var recent));
        ledger.RecordIdle(default, new(recent.Cost, Buffers: 0, IsClosing: false));

        while (memory.TryTakeFor(database, Reservation.RelayedStream, ofConnection: 0, out _))
            Stop.ThrowIfCancellationRequested();

        Assert.True(ledger.HeldByClients > ledger.LastTenth);
        await using var other = await ConnectAsync(scene.OfClients.Server.ProxyAddress.Port);
        await AskAsync(other, "HTTP/1.1 200");
    }

    [Fact(Timeout = 120_000)]
    public async Task Forwarder_AtAFullServer_GetsItsTunnel_SinceItMayWantToResume()
    {
        await using var scene = await StartAsync(servers: 1);
        var others = TestLimits.FillMemory(scene.OfClients, MemoryPriority.Stream);

        await using var forwarder = await TestAgent.ConnectAsync(scene.OfClients.Server.ProxyAddress, path: "/pico/v1/forward");

        await Assert.ThrowsAsync<StreamException>(async () => await forwarder.Tunnel.OpenAsync(Database, Stop));
        others.Release();
        await using var later = await forwarder.Tunnel.OpenAsync(Database, Stop);
    }

    [Fact(Timeout = 120_000)]
    public async Task Forwarders_WhoseStreamsAreAdmitted_DoNotKeepOthersFromANearlyFullServer()
    {
        await using var scene = await StartAsync(servers: 1);
        var ledger = scene.OfClients.Get<MemoryLedger>();
        var left = ledger.LimitOf(MemoryPriority.Connection) - ledger.LastTenth - 1;
        Assert.True(ledger.TryTake(new(Heap: 0, Native: ledger.LastTenth + 1), MemoryPriority.Connection, out _));
        // These leave the late forwarders room for about two more.
        var memory = scene.OfClients.Get<MemoryShare>();
        Assert.True(memory.TryTakeForForwarder(new(Heap: 0, Native: (left / 5) - (2 * Reservation.ForwardTunnel.Total)), out _, out _));

        for (var count = 0; count < 3; count++)
        {
            var forwarder = scene.Own(await TestAgent.ConnectAsync(scene.OfClients.Server.ProxyAddress, path: "/pico/v1/forward"));
            await scene.Own(await forwarder.Tunnel.OpenAsync(Database, Stop)).AsStream().EchoAsync();
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task Forwarders_ThatComeToANearlyFullServer_LeaveRoomForStreams()
    {
        await using var scene = await StartAsync(servers: 1);
        var (ledger, memory) = (scene.OfClients.Get<MemoryLedger>(), scene.OfClients.Get<MemoryShare>());

        while (memory.TryTakeForForwarder(Reservation.ForwardTunnel, out _, out _))
            Assert.InRange(ledger.HeldByClients, 0, ledger.LimitOf(MemoryPriority.Stream));

        await using var client = await ConnectAsync(scene.OfClients.Server.ProxyAddress.Port);
        await AskAsync(client, "HTTP/1.1 200");
    }

    [Fact(Timeout = 120_000)]
    public async Task Requests_OnOpenConnections_AreRefusedOnceTheLastTenthIsGone()
    {
        await using var scene = await StartAsync(servers: 1);
        var proxy = scene.OfClients.Server.ProxyAddress;
        using var http2 = CreateHttp2Client();
        await using var kept = await ConnectAsync(proxy.Port);
        await AskAsync(kept, "HTTP/1.1 200");
        Assert.Equal(".", await http2.GetStringAsync($"http://{proxy}/", Stop));
        await Eventually.TrueAsync(() => HeldByStreams(scene.OfClients, "big-quick") == 0);

        var others = TestLimits.FillMemory(scene.OfClients, MemoryPriority.Stream);

        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await http2.GetAsync($"http://{proxy}/", Stop)).StatusCode);
        await AskAsync(kept, "HTTP/1.1 503");
        others.Release();
        Assert.Equal(".", await http2.GetStringAsync($"http://{proxy}/", Stop));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task IdleStreams_AreCharged_AndGiveWayOnlyWhenAClientNeedsTheirRoom(int servers)
    {
        await using var scene = await StartAsync(servers);
        var (server, ledger) = (scene.OfClients, scene.OfClients.Get<MemoryLedger>());
        await using var kept = await ConnectAsync(server.Server.ProxyAddress.Port);
        await AskAsync(kept, "HTTP/1.1 200");
        await Eventually.TrueAsync(() => ledger.HeldByPools == ledger.Plan.CostOf(servers == 1 ? Reservation.IdleStream : Reservation.RelayedStream));
        await Eventually.TrueAsync(() => HeldByStreams(server, "big-quick") == 0);
        var left = ledger.LimitOf(MemoryPriority.Connection) - ledger.HeldByClients - ledger.HeldByPools;
        var memory = server.Get<MemoryShare>();

        Assert.True(memory.TryTake(new(Heap: 0, Native: left), MemoryPriority.Connection, out var others));
        Assert.NotEqual(0, ledger.HeldByPools);
        Assert.True(memory.TryTake(new(Heap: 0, Native: 1), MemoryPriority.Connection, out _));

        Assert.Equal(0, ledger.HeldByPools);
        await Eventually.TrueAsync(() => HeldByStreams(scene.OfAgents, "big-quick") == 0);
        others.Release();
        await AskAsync(kept, "HTTP/1.1 200");
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ForwardedStream_IsRefusedByEitherServerThatIsFull_AndOpenOnesGoOn(bool isClientsServer)
    {
        await using var scene = await StartAsync(servers: 2);
        await using var forwarder = await TestAgent.ConnectAsync(scene.OfClients.Server.ProxyAddress, path: "/pico/v1/forward");
        await using var open = await forwarder.Tunnel.OpenAsync(Database, Stop);

        var others = TestLimits.FillMemory(isClientsServer ? scene.OfClients : scene.OfAgents, MemoryPriority.Stream);

        var refusal = await Assert.ThrowsAsync<StreamException>(async () => await forwarder.Tunnel.OpenAsync(Database, Stop));
        Assert.Equal(StreamError.TooManyStreams, refusal.Error);
        await open.AsStream().EchoAsync();
        others.Release();
        await using var later = await forwarder.Tunnel.OpenAsync(Database, Stop);
    }

    [Fact(Timeout = 120_000)]
    public async Task Reservations_OfEveryEntrance_ReturnWhenTheirClientsLeave()
    {
        await using var scene = await StartAsync(servers: 2);
        var proxy = scene.OfClients.Server.ProxyAddress;
        using (var http2 = CreateHttp2Client())
        {
            await using var forwarder = await TestAgent.ConnectAsync(proxy, path: "/pico/v1/forward");
            await using var forwarded = await forwarder.Tunnel.OpenAsync(Database, Stop);
            await using var direct = await ConnectAsync((await scene.OfClients.PortAsync("big-db")).Port);
            await using var http1 = await ConnectAsync(proxy.Port);
            await direct.EchoAsync();
            await AskAsync(http1, "HTTP/1.1 200");
            await http2.GetStringAsync($"http://{proxy}/", Stop);

            var plan = scene.OfClients.Get<MemoryLedger>().Plan;
            var ofClients = plan.CostOf(Reservation.RelayedStream) + plan.CostOf(Reservation.Connection) + plan.CostOf(Reservation.SocketStream);
            Assert.Equal(ofClients, HeldByStreams(scene.OfClients, "big-db"));
            Assert.Equal(2 * plan.CostOf(Reservation.RelayedStream), HeldByStreams(scene.OfAgents, "big-db"));
        }

        await Eventually.TrueAsync(() => scene.OfClients.Get<MemoryLedger>() is { HeldByWork: 0, Newcomers.Memory: 0 });
        await Eventually.TrueAsync(() => scene.OfClients.Get<MemoryLedger>().HeldByClients == 0 && HeldByStreams(scene.OfAgents, "big-db") == 0);
    }

    private static async Task<SiteScene> StartAsync(int servers)
    {
        var scene = await SiteScene.StartAsync(servers, options => options.Proxy.Ports = [Port("big-db")]);
        await scene.ServeAsync("big", "big-quick", TestService.Answering("."));
        await scene.ServeAsync("big", "big-db", TestAgent.EchoAsync, EndpointProtocol.Tcp);
        return scene;
    }

    private static long HeldByStreams(TestServer server, string endpointId) =>
        server.Get<Pico.Server.Upstreams.RouteTable>().Endpoints.Single(endpoint => endpoint.EndpointId == endpointId).Load.Memory;

    private static async Task AskAsync(System.Net.Sockets.NetworkStream connection, string status)
    {
        await connection.WriteAsync(Request, Stop);
        await connection.ExpectAsync(status);
        if (status.EndsWith("200", StringComparison.Ordinal))
            await SiteScene.ReadUntilAsync(connection, "\r\n\r\n.");
    }

    private static HttpClient CreateHttp2Client() => new(new SocketsHttpHandler { UseProxy = false })
    {
        DefaultRequestVersion = HttpVersion.Version20,
        DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        DefaultRequestHeaders = { { "x-pico-endpoint", "big-quick" } },
    };
}
