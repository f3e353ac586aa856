using System.Net.Sockets;
using System.Text;
using Pico.Server.Hosting;
using Pico.Server.Node;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Hosting;

/// <summary>A stopping node with <c>session-grace-period</c>. Its <c>grace-period</c> is zero, so whatever survives owes that to the lingering.</summary>
public sealed class LingerTests : IDisposable
{
    private const string Upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n";
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly RecordingLogger _log = new();
    private readonly TestClock _time = new();

    public void Dispose() => _log.Dispose();

    [Theory(Timeout = 120_000)]
    [InlineData(0)] // it has the agent, and relays
    [InlineData(1)] // it has the clients
    public async Task Stop_WithSessions_KeepsThemShowsThemAtEveryNodeAndEndsWithTheLast(int stopped)
    {
        await using var cluster = await TestCluster.StartAsync(2, Lingering(Hour));
        await using var database = await cluster[0].ServeTcpAsync("db");
        await using var web = await ServeWebSocketsAsync(cluster[0]);
        await cluster.KnowAsync("db", 1);
        await cluster.KnowAsync("web", 1);
        await using var session = await OpenSessionAsync(cluster[1]);
        await using var socket = await OpenWebSocketAsync(cluster[1]);
        await database.Tunnel.DeregisterAsync(1, Stop);
        await web.Tunnel.DeregisterAsync(1, Stop);

        var stopping = cluster[stopped].Server.StopAsync(TestContext.Current.CancellationToken);

        var shown = await UntilLingeringAsync(sessions: 2);
        Assert.InRange(shown.Until - PacedClock.Shared.GetUtcNow(), Hour - TimeSpan.FromMinutes(2), Hour);
        await session.EchoAsync();
        session.Close();
        await UntilLingeringAsync(sessions: 1);
        await socket.EchoAsync();
        Assert.False(stopping.IsCompleted);
        socket.Close();
        await stopping;

        async Task<Lingering> UntilLingeringAsync(int sessions)
        {
            await cluster[stopped].StatusAsync(status => status.Nodes[0].Lingering?.Sessions == sessions);
            var status = await cluster[1 - stopped].StatusAsync(status => status.Nodes[1].Lingering?.Sessions == sessions);
            Assert.Equal("draining", status.Nodes[1].State);
            return status.Nodes[1].Lingering!;
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task Stop_WithIdleSessions_ClosesThemAfterThreeMinutesAndCountsThem()
    {
        await using var server = await TestServer.StartAsync(Lingering(Hour), _log, _time);
        await using var database = await server.ServeTcpAsync("db");
        await using var web = await ServeWebSocketsAsync(server);
        await using var busy = await OpenSessionAsync(server);
        await using var busySocket = await OpenWebSocketAsync(server);
        await using var idle = await OpenSessionAsync(server);
        await using var idleSocket = await OpenWebSocketAsync(server);
        var ends = Task.WhenAll(WhenEndedAsync(idle), WhenEndedAsync(idleSocket));
        var stopping = await BeginLingeringAsync(server);

        await PassAsync(Linger.IdleLimit - Linger.LookInterval, busy, busySocket);
        Assert.Equal(4, (await server.StatusAsync()).Nodes[0].Lingering!.Sessions);
        await PassAsync(TimeSpan.FromMinutes(1), busy, busySocket);
        await ends;
        busy.Close();
        busySocket.Close();

        await stopping;
        AssertStopped("only idle connections remained", inUse: 0, idle: 2);
    }

    [Fact(Timeout = 120_000)]
    public async Task Stop_SessionOutlastsThePeriod_IsCutAndCounted()
    {
        var period = TimeSpan.FromSeconds(10);
        await using var server = await TestServer.StartAsync(Lingering(period), _log, _time);
        await using var web = await ServeWebSocketsAsync(server);
        await using var socket = await OpenWebSocketAsync(server);
        var stopping = await BeginLingeringAsync(server);
        await PassAsync(period - Linger.LookInterval, socket);

        _time.Advance(Linger.LookInterval);

        await stopping;
        await WhenEndedAsync(socket);
        AssertStopped("unfinished work was aborted", inUse: 1, idle: 0);
    }

    [Fact(Timeout = 120_000)]
    public async Task Stop_WatchOfThePlatformFails_EndsTheSessions()
    {
        var failure = new TaskCompletionSource<string>();
        await using var server = await TestServer.StartAsync(Lingering(Hour) + (o => o.WhenWatchFails = _ => failure.Task), _log);
        await using var database = await server.ServeTcpAsync("db");
        await using var session = await OpenSessionAsync(server);
        var stopping = await BeginLingeringAsync(server);
        await session.EchoAsync();

        failure.SetResult("its watch has failed");

        await stopping;
        await WhenEndedAsync(session);
        Assert.Contains(_log.Messages, entry => entry.Message.EndsWith("revoked access: its watch has failed", StringComparison.Ordinal));
        AssertStopped("unfinished work was aborted", inUse: 1, idle: 0);
    }

    [Fact(Timeout = 120_000)]
    public async Task Stop_OwnPodIsDeletedByForce_EndsTheSessions()
    {
        var discovery = new TestDiscovery("own");
        await using var cluster = await TestCluster.StartAsync(1, Lingering(Hour) + (o => o.Cluster.Discovery = discovery));
        await using var database = await cluster[0].ServeTcpAsync("db");
        await using var session = await OpenSessionAsync(cluster[0]);
        await discovery.LoseAsync("node-0", "an earlier pod");
        var stopping = await BeginLingeringAsync(cluster[0]);
        await session.EchoAsync();

        await discovery.LoseAsync("node-0", "own");

        await stopping;
        await WhenEndedAsync(session);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Stop_PodHasFiveSeconds_SendsTheAgentsAwayAndCountsWhatItCutsInTime(bool lingers)
    {
        var (discovery, gracePeriod) = (new TestDiscovery("own"), TimeSpan.FromSeconds(5));
        var configure = Lingering(lingers ? Hour : TimeSpan.Zero) + (o =>
        {
            (o.GracePeriod, o.DrainDelay) = (TimeSpan.FromMinutes(1), gracePeriod);
            (o.Cluster.Discovery, o.Cluster.BindAddress, o.Cluster.JoinTimeout) = (discovery, "127.0.0.1:0", TimeSpan.FromSeconds(1));
        });
        await using var server = await TestServer.LaunchAsync(configure, _log, _time);
        await _time.RunUntilAsync(server.StatusAsync(status => status.Nodes[0].State == "ready"));
        await using var database = await server.ServeTcpAsync("db");
        await using var session = await OpenSessionAsync(server);
        var deadline = _time.GetUtcNow() + gracePeriod;
        await discovery.DeleteAsync("another", "other", _time.GetUtcNow(), TimeSpan.Zero);
        var sentAway = server.WhenAgentsSentAwayAsync();
        var stopping = server.Server.StopAsync(Stop);

        await discovery.DeleteAsync("node-1", "own", deadline, gracePeriod); // the signal can come first
        await _time.WhenTimerAsync(new(typeof(Drain), "WhileStillChosenAsync"));
        _time.Advance((gracePeriod - DrainDeadline.TimeToExit) / 2);
        Assert.True(server.Get<NodeLifecycle>().Deadline.HalfOver.IsCancellationRequested);
        await _time.RunUntilAsync(Task.WhenAll(sentAway, database.Handler.GoneAway.Task));
        await session.EchoAsync();
        if (lingers)
            await server.StatusAsync(status => status.Nodes[0].Lingering?.Until == deadline);
        _time.Advance(deadline - DrainDeadline.TimeToExit - _time.GetUtcNow());

        await stopping;
        AssertStopped("unfinished work was aborted", inUse: 1, idle: 0);
    }

    [Fact(Timeout = 120_000)]
    public async Task Stop_RevokedListFromThePlatform_IsNoLongerCompared()
    {
        await using var server = await TestServer.StartAsync(Lingering(Hour) + (o => o.Upstream.Auth.RevokedFeed.Set("")), _log);
        await using var database = await server.ServeTcpAsync("db");
        await using var session = await OpenSessionAsync(server);
        using var client = new HttpClient();
        var stopping = await BeginLingeringAsync(server);

        var metrics = await client.GetStringAsync(new Uri($"http://{server.Server.AdminAddress}/metrics"), TestContext.Current.CancellationToken);

        Assert.DoesNotMatch("pico_list_digest.*upstream.auth.revoked-file", metrics);
        Assert.Matches("pico_list_digest.*proxy.auth.revoked-file", metrics);
        session.Close();
        await stopping;
    }

    [Fact(Timeout = 120_000)]
    public async Task Stop_WithoutSessions_DoesNotWait()
    {
        await using var server = await TestServer.StartAsync(Lingering(Hour), _log);

        await server.Server.StopAsync(TestContext.Current.CancellationToken);

        AssertStopped("all work finished", inUse: 0, idle: 0);
    }

    [Fact(Timeout = 120_000)]
    public async Task Stop_WithoutTheOption_CountsTheSessionThatItCuts()
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Ports, o.GracePeriod) = ([Port("db")], Hour), _log);
        await using var database = await server.ServeTcpAsync("db");
        await using var session = await OpenSessionAsync(server);

        await server.Server.StopAsync(TestContext.Current.CancellationToken);

        AssertStopped("unfinished work was aborted", inUse: 1, idle: 0);
    }

    private static Action<ServerOptions> Lingering(TimeSpan period) =>
        o => (o.Proxy.Ports, o.GracePeriod, o.SessionGracePeriod) = ([Port("db"), Port("web")], TimeSpan.Zero, period);

    private static async Task<TestAgent> ServeWebSocketsAsync(TestServer server)
    {
        var agent = await TestAgent.ConnectAsync(server, new() { Id = "web", Name = "web", Software = "test/1" }, serve: async stream =>
        {
            stream.Input.AdvanceTo((await stream.Input.ReadAsync()).Buffer.End);
            await stream.WriteAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 101 Switching Protocols\r\n{Upgrade}"));
            await TestAgent.EchoAsync(stream);
        });
        Assert.Null(await agent.RegisterAsync("web", EndpointProtocol.Http));
        return agent;
    }

    private static async Task<NetworkStream> OpenSessionAsync(TestServer server)
    {
        var client = await ConnectAsync((await server.PortAsync("db")).Port);
        await client.ExpectAsync("db");
        return client;
    }

    private static async Task<NetworkStream> OpenWebSocketAsync(TestServer server)
    {
        var client = await ConnectAsync((await server.PortAsync("web")).Port);
        await client.WriteAsync(Encoding.ASCII.GetBytes($"GET / HTTP/1.1\r\nHost: web\r\n{Upgrade}"), Stop);
        await client.ExpectAsync("HTTP/1.1 101");
        var next = new byte[1];
        for (var head = ""; !head.EndsWith("\r\n\r\n", StringComparison.Ordinal); head += (char)next[0])
            await client.ReadExactlyAsync(next, Stop);
        return client;
    }

    private static Task<IOException> WhenEndedAsync(Stream client) => Assert.ThrowsAnyAsync<IOException>(() => client.ExpectAsync("x"));

    private void AssertStopped(string how, int inUse, int idle)
    {
        const int Stopped = 2002;
        Assert.Equal((how, $"{inUse}", $"{idle}"), (_log.LastValue(Stopped, "How"), _log.LastValue(Stopped, "InUse"), _log.LastValue(Stopped, "Idle")));
    }

    // Gives the task of the stop.
    private async Task<Task> BeginLingeringAsync(TestServer server)
    {
        var stopping = server.Server.StopAsync(Stop);
        var lingering = server.StatusAsync(status => status.Nodes[0].Lingering is not null);
        await _time.RunUntilAsync(lingering);
        return stopping;
    }

    private async Task PassAsync(TimeSpan time, params Stream[] inUse)
    {
        for (var passed = TimeSpan.Zero; passed < time; passed += Linger.LookInterval)
        {
            await _time.WhenTimerAsync(typeof(Linger));
            _time.Advance(Linger.LookInterval);
            foreach (var session in inUse)
                await session.EchoAsync();
        }
    }
}
