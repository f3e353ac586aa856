using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Agent.ClientPorts;
using Pico.Agent.Net;
using Pico.Core.Addresses;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using TestService = Pico.Tests.Fixtures.Agent.TestService;

using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Agent.ClientPorts;

/// <summary>A forwarder behind a balancer, whose server falls silent, is slow or fails.</summary>
public sealed class ForwardOutageTests : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly CancellationTokenSource _stop = new();
    private readonly RecordingLogger _log = new();
    private readonly TempFolder _folder = new();
    private readonly TestNode _node = new("node-1");
    private readonly TestNode _other = new("node-2");
    private readonly TcpRelay _balancer;
    private readonly PortForwarder _forwarder;
    private readonly Task _run;

    public ForwardOutageTests()
    {
        _balancer = new TcpRelay(new IPEndPoint(IPAddress.Loopback, _node.Port));
        var options = new PortForwarderOptions
        {
            EndpointId = "db",
            Server = _balancer.Url,
            TokenFile = _folder.Write("token", "first"),
            ProbeAddress = "127.0.0.1:0",
            ServerConnectTimeout = Patience,
            GracePeriod = TimeSpan.Zero,
        };
        _forwarder = new PortForwarder(options, _log, PacedClock.Shared);
        _run = _forwarder.RunAsync(_stop.Token);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Open_AtAServerThatFallsSilent_IsRepeatedAtAnother(bool hasArrived)
    {
        await using var session = await ConnectAsync(_forwarder.LocalAddress.Port);
        var (_, handler) = await _node.NextTunnelAsync(Stop);
        await (await handler.Opened.Reader.ReadAsync(Stop)).Stream.WriteAsync("open"u8.ToArray(), Stop);
        await session.ExpectAsync("open");
        handler.AutoAccept = false;
        _balancer.Target = new IPEndPoint(IPAddress.Loopback, _other.Port);
        if (!hasArrived)
            _balancer.Silence();

        await using var client = await ConnectAsync(_forwarder.LocalAddress.Port);
        if (hasArrived)
        {
            await handler.Opened.Reader.ReadAsync(Stop);
            _balancer.Silence();
        }

        var (stream, _) = await (await _other.NextTunnelAsync(Stop)).Handler.Opened.Reader.ReadAsync(Stop);
        await stream.WriteAsync("served"u8.ToArray(), Stop);
        await client.ExpectAsync("served");
        Assert.Contains(_log.Messages, line => line.Message.StartsWith("Server node-1 at ", StringComparison.Ordinal));
    }

    [Fact(Timeout = 180_000)]
    public async Task Server_ThatIsOnlySlow_KeepsItsTunnel_AndItsConnections()
    {
        await using var session = await ConnectAsync(_forwarder.LocalAddress.Port);
        var (tunnel, handler) = await _node.NextTunnelAsync(Stop);
        var (first, _) = await handler.Opened.Reader.ReadAsync(Stop);
        await first.WriteAsync("early"u8.ToArray(), Stop);
        await session.ExpectAsync("early");
        using var hanging = new TestService();
        _balancer.Target = new IPEndPoint(IPAddress.Loopback, hanging.Port);

        _balancer.Hold();
        await using var client = await ConnectAsync(_forwarder.LocalAddress.Port);
        using var beside = await hanging.Connections.Reader.ReadAsync(Stop);
        _balancer.Release();

        var (second, _) = await handler.Opened.Reader.ReadAsync(Stop);
        await first.WriteAsync("first"u8.ToArray(), Stop);
        await second.WriteAsync("second"u8.ToArray(), Stop);
        await session.ExpectAsync("first");
        await client.ExpectAsync("second");
        Assert.Equal(2, tunnel.StreamCount);
    }

    [Fact(Timeout = 180_000)]
    public async Task Renewal_ThatMeetsOne503_IsRepeatedForALaterConnection()
    {
        await using var session = await ConnectAsync(_forwarder.LocalAddress.Port);
        var (_, handler) = await _node.NextTunnelAsync(Stop);
        await handler.Opened.Reader.ReadAsync(Stop);
        _node.Answer = "503 Service Unavailable";
        _folder.Write("token", "second");
        await using var unlucky = await ConnectAsync(_forwarder.LocalAddress.Port);
        await handler.Opened.Reader.ReadAsync(Stop);

        _node.Answer = "101 Switching Protocols";
        await Eventually.TrueAsync(async () =>
        {
            await using var later = await ConnectAsync(_forwarder.LocalAddress.Port);
            return _node.Tunnels.Reader.Count > 0;
        });

        // On a busy machine, a dial gets another beside it.
        var requests = await _node.Requests.Reader.ReadAllAsync(Stop).Take(_node.Requests.Reader.Count).ToArrayAsync(Stop);
        Assert.InRange(requests.Count(head => head.Contains("Bearer second\r\n", StringComparison.Ordinal)), 2, int.MaxValue);
        Assert.Contains("Bearer second\r\n", requests[^1], StringComparison.Ordinal);
    }

    [Fact(Timeout = 180_000)]
    public async Task Connections_ThatTheirTunnelCuts_AreLoggedWithServerAndReason()
    {
        await using var session = await ConnectAsync(_forwarder.LocalAddress.Port);
        var (tunnel, handler) = await _node.NextTunnelAsync(Stop);
        await (await handler.Opened.Reader.ReadAsync(Stop)).Stream.WriteAsync("open"u8.ToArray(), Stop);
        await session.ExpectAsync("open");

        await tunnel.CloseAsync(TunnelError.Internal, "broken on purpose");

        await _log.WaitForAsync("Lost 1 open connection to db through node-1: the tunnel closed: broken on purpose", Patience);
    }

    [Fact(Timeout = 180_000)]
    public async Task Download_ThatIsCutAfterItsClientsHalfClose_IsLogged()
    {
        await using var client = await ConnectAsync(_forwarder.LocalAddress.Port);
        var (service, _) = await (await _node.NextTunnelAsync(Stop)).Handler.Opened.Reader.ReadAsync(Stop);
        await service.WriteAsync(new byte[10_000], Stop);
        await client.ReadExactlyAsync(new byte[10_000], Stop);
        client.Socket.Shutdown(SocketShutdown.Send);
        await Eventually.TrueAsync(() => service.IsInputClosed);

        service.Abort(StreamError.ServiceReset);

        await _log.WaitForAsync("Lost 1 open connection to db", Patience);
    }

    [Fact(Timeout = 180_000)]
    public async Task Stop_ThatCutsAConnection_SaysSo()
    {
        await using var client = await ConnectAsync(_forwarder.LocalAddress.Port);
        await (await (await _node.NextTunnelAsync(Stop)).Handler.Opened.Reader.ReadAsync(Stop)).Stream.WriteAsync("open"u8.ToArray(), Stop);
        await client.ExpectAsync("open");

        await _stop.CancelAsync();

        await _log.WaitForAsync("Resetting 1 open connection(s)", Patience);
    }

    [Fact]
    public void Cuts_OfOneOutage_ShareALine_AndLaterOnesComeEveryTenSeconds()
    {
        var clock = new TestClock();
        using var report = new CutReport(clock, _log);

        for (var tenth = 0; tenth < 110; tenth++)
        {
            report.Record(tenth % 2 == 0 ? "db" : "cache", "node-1", "the server stops");
            clock.Advance(TimeSpan.FromSeconds(0.1));
        }

        Assert.Equal(
            ["Lost 10 open connections to cache, db through node-1: the server stops", "Lost 100 open connections to cache, db through node-1: the server stops"],
            _log.Messages.Where(line => line.Level == LogLevel.Warning).Select(line => line.Message));
    }

    [Fact]
    public void Failures_ThatAlternateOrFlap_AreSaidAFewTimesAMinute()
    {
        var (alternating, flapping) = (new Pico.Agent.RepeatedMessage(new TestClock()), new Pico.Agent.RepeatedMessage(new TestClock()));

        Assert.Equal(2, Enumerable.Range(0, 100).Count(i => alternating.ShouldSay(i % 2 == 0 ? "offline" : "timed out")));
        Assert.Equal(6, Enumerable.Range(0, 100).Count(_ => flapping.ShouldSay("offline") & flapping.Clear()));
    }

    [Fact(Timeout = 180_000)]
    public async Task Port_ThatAnotherProgramHasOnOneLoopback_IsRefused_UnlessTheOtherAddressIsNamed()
    {
        using var ours = Reserve(out var port);
        using var theirs = new TcpListener(IPAddress.IPv6Loopback, port);
        theirs.Start();

        var refusal = Assert.Throws<SocketException>(() => Create(new LocalhostEndPoint(port)));

        Assert.Contains($"cannot listen on [::1]:{port}", refusal.Message, StringComparison.Ordinal);
        Assert.Contains($"listen on 127.0.0.1:{port} alone", refusal.Message, StringComparison.Ordinal);
        await using var forwarder = Create(new IPEndPoint(IPAddress.Loopback, port));
        Assert.Equal(port, forwarder.LocalAddress.Port);

        PortForwarder Create(IPEndPoint address) => new(new() { Listen = address, EndpointId = "db" }, _log, PacedClock.Shared);
    }

    [Fact(Timeout = 180_000)]
    public async Task StatusPort_ThatAnotherProgramHasOnOneLoopback_IsWarnedOf()
    {
        using var ours = Reserve(out var port);
        using var theirs = new TcpListener(IPAddress.IPv6Loopback, port);
        theirs.Start();

        using var socket = Assert.Single(ListeningSocket.ListenForStatus(new LocalhostEndPoint(port), _log));

        await _log.WaitForAsync($"Another program is listening on port {port} of ::1", Patience);
    }

    [Fact(Timeout = 180_000)]
    public async Task Open_ThatTheForwarderGivesUp_IsResetAtTheAgent_AndTakesAsLongAsTheServerAllows()
    {
        var clock = new TestClock(PacedClock.Shared.GetUtcNow());
        await using var server = await TestServer.StartAsync(options => options.Proxy.ConnectTimeout = TimeSpan.FromMinutes(1), time: clock);
        await using var agent = await server.ServeTcpAsync("db");
        (agent.Handler.AutoAccept, agent.Handler.Serve) = (false, null);
        await using var forward = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward");
        using var giveUp = new CancellationTokenSource();
        var opening = forward.Tunnel.OpenAsync(new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp }, giveUp.Token).AsTask();
        var (stream, _) = await agent.Handler.Opened.Reader.ReadAsync(Stop);
        // A ping that is still unanswered would time out in the clock's jump. One round trip brings it, and the next follows its answer.
        foreach (var (peer, id) in new[] { (forward, "first"), (forward, "second"), (agent, "first"), (agent, "second") })
            await peer.RegisterAsync(id);

        clock.Advance(TimeSpan.FromSeconds(18));
        await agent.RegisterAsync("other"); // a round trip behind any reset
        Assert.Equal(StreamError.None, stream.Error);
        await giveUp.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => opening);
        await Eventually.TrueAsync(() => stream.Error == StreamError.Cancelled);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _balancer.Dispose();
        await _node.DisposeAsync();
        await _other.DisposeAsync();
        await _run;
        await _forwarder.DisposeAsync();
        _folder.Dispose();
        _log.Dispose();
        _stop.Dispose();
    }
}
