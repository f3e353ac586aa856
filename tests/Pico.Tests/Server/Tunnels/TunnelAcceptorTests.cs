using System.Net.Sockets;
using System.Text;
using Pico.Server.Tunnels;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Tunnels;

public sealed class TunnelAcceptorTests
{
    [Fact]
    public async Task Agent_Registers_AndLeavesWhenItsTunnelEnds()
    {
        await using var server = await TestServer.StartAsync();
        await using (var agent = await TestAgent.ConnectAsync(server))
        {
            Assert.Null(await agent.RegisterAsync("orders", EndpointProtocol.Http));
            Assert.Null(await agent.RegisterAsync("db"));

            var status = await server.StatusAsync();
            Assert.Equal([("db", "tcp"), ("orders", "http")], status.Endpoints.Select(e => (e.Id, e.Protocol)));
            var tunnel = Assert.Single(status.Tunnels);
            Assert.Equal(("agent-1", "test", "test/1"), (tunnel.AgentId, tunnel.AgentName, tunnel.Software));
            Assert.Equal(["db", "orders"], tunnel.Endpoints);
            Assert.Equal("open", Assert.Single(status.Endpoints[0].Upstreams).State);
        }

        await server.StatusAsync(s => s.Tunnels.Count == 0);
        var after = await server.StatusAsync(); // a status lists the endpoints before the tunnels
        Assert.Empty(after.Endpoints);
    }

    [Fact]
    public async Task Register_OtherProtocolThanTheEndpointHas_IsRefusedUntilItIsFree()
    {
        await using var server = await TestServer.StartAsync();
        await using var first = await TestAgent.ConnectAsync(server);
        await using var second = await TestAgent.ConnectAsync(server);
        Assert.Null(await first.RegisterAsync("db"));

        Assert.Contains("tcp", await second.RegisterAsync("db", EndpointProtocol.Http), StringComparison.Ordinal);
        await first.Tunnel.DeregisterAsync(1, TestContext.Current.CancellationToken);
        Assert.Null(await second.RegisterAsync("db", EndpointProtocol.Http));
    }

    [Fact]
    public async Task Register_RefusedAgainAndAgain_IsToldAFewTimesASecond()
    {
        const int Times = 200;
        using var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(loggers: log, time: new TestClock());
        await using var agent = await TestAgent.ConnectAsync(server);

        for (var i = 0; i < Times; i++)
            Assert.NotNull(await agent.RegisterAsync("no endpoint ID"));

        Assert.InRange(log.Messages.Count(m => m.Message.Contains("not allowed to register", StringComparison.Ordinal)), 1, TunnelAdmission.RefusalsToldPerSecond);
    }

    [Fact]
    public async Task Register_TwoAgents_GiveTheEndpointTwoUpstreams()
    {
        await using var server = await TestServer.StartAsync();
        await using var first = await TestAgent.ConnectAsync(server);
        await using var second = await TestAgent.ConnectAsync(server);
        Assert.Null(await first.RegisterAsync("db"));
        Assert.Null(await second.RegisterAsync("DB".ToLowerInvariant()));

        Assert.Equal(2, Assert.Single((await server.StatusAsync()).Endpoints).Upstreams.Count);
    }

    [Fact]
    public async Task Hello_AgentThatHoldsThisNode_IsADuplicateUnlessItAcceptsOne()
    {
        await using var server = await TestServer.StartAsync();
        var hello = new TunnelHello { Id = "agent-1", HeldNodes = ["node-0", "node-1"] };

        var refused = await Assert.ThrowsAsync<TunnelException>(() => TestAgent.ConnectAsync(server, hello));
        Assert.True(TunnelError.Duplicate == refused.Error, refused.ToString());

        await using var agent = await TestAgent.ConnectAsync(server, hello with { AcceptsDuplicate = true });
        Assert.Equal("node-1", agent.Tunnel.Remote.Id);
    }

    [Fact]
    public async Task Hello_MoreTunnelsThanAllowed_IsSentElsewhere()
    {
        await using var server = await TestServer.StartAsync(o => o.Upstream.MaxTunnels = 1);
        await using var first = await TestAgent.ConnectAsync(server);
        Assert.Null(await first.RegisterAsync("db"));

        var refused = await Assert.ThrowsAsync<TunnelException>(() => TestAgent.ConnectAsync(server));
        Assert.Equal(TunnelError.TooManyTunnels, refused.Error);
    }

    [Fact]
    public async Task Hello_AtTheLimit_TakesThePlaceOfAnIdleTunnelWithoutAConnection()
    {
        using var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(o => o.Upstream.MaxTunnels = 1, log, new TestClock());
        await using var first = await TestAgent.ConnectAsync(server, new() { Id = "first", CanResume = true });
        Assert.Null(await first.RegisterAsync("db"));
        first.Socket.Abort();
        await log.WaitForAsync("lost its connection", TimeSpan.FromSeconds(30));

        await using var second = await TestAgent.ConnectAsync(server);

        await log.WaitForAsync("closed to make room for a new tunnel", TimeSpan.FromSeconds(30));
        await server.StatusAsync(s => s.Tunnels.Count == 1 && s.Endpoints.Count == 0);
        var refused = await Assert.ThrowsAsync<TunnelException>(() => TestAgent.ConnectAsync(server));
        Assert.Equal(TunnelError.TooManyTunnels, refused.Error);
    }

    [Fact]
    public async Task Hello_AtTheLimit_EndsNoStreamOfATunnelWithoutAConnection()
    {
        using var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(o => o.Upstream.MaxTunnels = 1, log, new TestClock());
        var opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var first = await TestAgent.ConnectAsync(
            server, new() { Id = "first", CanResume = true }, serve: _ => Task.FromResult(opened.TrySetResult()));
        Assert.Null(await first.RegisterAsync("web", EndpointProtocol.Http));
        using var client = new TcpClient { LingerState = new(true, 0) };
        await client.ConnectAsync(server.Server.ProxyAddress, TestContext.Current.CancellationToken);
        await client.GetStream().WriteAsync("GET / HTTP/1.1\r\nHost: web.example.com\r\n\r\n"u8.ToArray(), TestContext.Current.CancellationToken);
        await opened.Task.WaitAsync(TimeSpan.FromSeconds(30), PacedClock.Shared, TestContext.Current.CancellationToken);
        first.Socket.Abort();
        await log.WaitForAsync("lost its connection", TimeSpan.FromSeconds(30));

        var refused = await Assert.ThrowsAsync<TunnelException>(() => TestAgent.ConnectAsync(server));

        Assert.Equal(TunnelError.TooManyTunnels, refused.Error);
    }

    [Fact]
    public async Task Tunnel_ThatTheAgentCloses_HasItsReasonInWords()
    {
        using var log = new RecordingLogger();
        await using var server = await TestServer.StartAsync(loggers: log);
        await using var agent = await TestAgent.ConnectAsync(server);

        await agent.Tunnel.CloseAsync(TunnelError.None, "it stops");

        await log.WaitForAsync("ended (closed by the agent): it stops", TimeSpan.FromSeconds(30));
        await Eventually.TrueAsync(async () =>
        {
            using var events = await server.AdminAsync("/events");
            return (await events.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)).Contains("ended: it stops", StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task GoAway_FromTheAgent_TakesItsUpstreamsOutAndKeepsTheTunnel()
    {
        await using var server = await TestServer.StartAsync();
        await using var agent = await TestAgent.ConnectAsync(server);
        Assert.Null(await agent.RegisterAsync("db"));

        agent.Tunnel.GoAway(TunnelError.Draining, "the agent stops");

        var status = await server.StatusAsync(s => s.Endpoints.Count == 0);
        Assert.Single(status.Tunnels);
    }

    [Fact]
    public async Task Open_ByAnAgent_IsRefusedAndHarmsNothing()
    {
        await using var server = await TestServer.StartAsync();
        await using var agent = await TestAgent.ConnectAsync(server);

        var refused = await Assert.ThrowsAsync<StreamException>(async () => await agent.Tunnel.OpenAsync(
            new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp }, TestContext.Current.CancellationToken));

        Assert.Equal(StreamError.ProtocolError, refused.Error);
        Assert.Null(await agent.RegisterAsync("db"));
    }

    [Theory]
    [InlineData("GET /pico/v1/tunnel", "", 426, "upgrade_required")]
    [InlineData("POST /pico/v1/tunnel", "", 405, "method_not_allowed")]
    [InlineData("GET /", "", 404, "not_found")]
    [InlineData("GET /pico/v1/tunnel/", "", 404, "not_found")]
    [InlineData(
        "GET /pico/v1/tunnel",
        "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: chat\r\n",
        400,
        "bad_request")]
    public async Task Request_ThatIsNoTunnel_GetsAClearProblem(string request, string headers, int status, string code)
    {
        var head = await AskAsync(request, headers);

        Assert.StartsWith($"HTTP/1.1 {status} ", head, StringComparison.Ordinal);
        Assert.Contains("Content-Type: application/problem+json", head, StringComparison.Ordinal);
        Assert.Contains($"x-pico-error: {code}", head, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 8\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: pico.v1\r\n")]
    public async Task Request_WithoutAnUpgradeThatIsKnown_IsToldWhatToUpgradeTo(string headers)
    {
        var head = await AskAsync("GET /pico/v1/tunnel", headers);

        Assert.StartsWith("HTTP/1.1 426 ", head, StringComparison.Ordinal);
        Assert.Contains($"{Environment.NewLine}Connection: Upgrade", head, StringComparison.Ordinal);
        Assert.Contains($"{Environment.NewLine}Upgrade: websocket{Environment.NewLine}", head, StringComparison.Ordinal);
        Assert.Contains($"{Environment.NewLine}Sec-WebSocket-Version: 13{Environment.NewLine}", head, StringComparison.Ordinal);
    }

    /// <summary>Sends a request and gives the head of its answer.</summary>
    private static async Task<string> AskAsync(string request, string headers)
    {
        await using var server = await TestServer.StartAsync();
        using var client = new TcpClient();
        await client.ConnectAsync(server.Server.UpstreamAddress, TestContext.Current.CancellationToken);
        var stream = client.GetStream();
        await stream.WriteAsync(
            Encoding.ASCII.GetBytes($"{request} HTTP/1.1\r\nHost: pico\r\nContent-Length: 0\r\n{headers}\r\n"), TestContext.Current.CancellationToken);
        using var reader = new StreamReader(stream);
        var head = new StringBuilder();
        while (await reader.ReadLineAsync(TestContext.Current.CancellationToken) is { Length: > 0 } line)
            head.AppendLine(line);
        return head.ToString();
    }
}
