using System.Diagnostics;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.ClientPorts;
using Pico.Agent.Dialing;
using Pico.Agent.Local;
using Pico.Agent.Serving;
using Pico.Core.Addresses;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.ClientPorts;

/// <summary>A forwarder in a pod: its token is renewed, its servers roll, and the kubelet asks it.</summary>
public sealed class ForwardSidecarTests : IAsyncDisposable
{
    private readonly CancellationTokenSource _soon = new(TimeSpan.FromSeconds(60), PacedClock.Shared);
    private readonly CancellationTokenSource _stop = new();
    private readonly TempFolder _folder = new();
    private readonly TestNode _node = new();
    private PortForwarder? _forwarder;
    private Task _run = Task.CompletedTask;

    /// <summary>A test that counts dials stops it. Otherwise a dial that takes a second on a busy machine gets another beside it.</summary>
    private TimeProvider _time = PacedClock.Shared;

    private PortForwarder Forwarder => _forwarder ??= StartForwarder();

    [Fact]
    public async Task Connection_AfterARenewal_UsesTheNewToken_WhileTheOldSessionGoesOn()
    {
        _time = new TestClock();
        using var session = await ConnectAsync();
        var (old, handler) = await _node.NextTunnelAsync(_soon.Token);
        var (stream, _) = await handler.Opened.Reader.ReadAsync(_soon.Token);
        Assert.Contains("Bearer first\r\n", await _node.Requests.Reader.ReadAsync(_soon.Token), StringComparison.Ordinal);

        _folder.Write("token", "second");
        using var next = await ConnectAsync();
        await (await _node.NextTunnelAsync(_soon.Token)).Handler.Opened.Reader.ReadAsync(_soon.Token);

        Assert.Contains("Bearer second\r\n", await _node.Requests.Reader.ReadAsync(_soon.Token), StringComparison.Ordinal);
        await stream.WriteAsync("still"u8.ToArray(), _soon.Token);
        Assert.Equal(5, await session.ReceiveAsync(new byte[5], _soon.Token));
        stream.Abort(StreamError.ServiceReset);
        await old.Completion.WaitAsync(_soon.Token);
    }

    [Fact]
    public async Task Connection_WhenTheTokenFileIsEmptied_TakesTheTunnelThatIsOpen()
    {
        using var first = await ConnectAsync();
        var (_, handler) = await _node.NextTunnelAsync(_soon.Token);
        await handler.Opened.Reader.ReadAsync(_soon.Token);

        _folder.Write("token", "");
        _node.Answer = TestNode.Unauthorized;
        using var second = await ConnectAsync();

        Assert.Equal("db", (await handler.Opened.Reader.ReadAsync(_soon.Token)).Open.EndpointId);
    }

    [Fact]
    public async Task Connection_WhileTheTokenFileHangs_TakesTheTunnelThatIsOpen()
    {
        using var first = await ConnectAsync();
        var (_, handler) = await _node.NextTunnelAsync(_soon.Token);
        await handler.Opened.Reader.ReadAsync(_soon.Token);
        var file = Path.Combine(_folder.Path, "token");
        File.Delete(file);
        using (var making = Process.Start("mkfifo", [file]))
            await making.WaitForExitAsync(_soon.Token);

        using var second = await ConnectAsync();

        Assert.Equal("db", (await handler.Opened.Reader.ReadAsync(_soon.Token)).Open.EndpointId);
        await using var release = new FileStream(file, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
    }

    [Theory]
    [InlineData("503 Service Unavailable")]
    [InlineData("404 Not Found")]
    public async Task Connection_WhileTheServersDrain_WaitsForTheNext(string answer)
    {
        using var session = await ConnectAsync();
        var (draining, handler) = await _node.NextTunnelAsync(_soon.Token);
        await handler.Opened.Reader.ReadAsync(_soon.Token);
        _node.Answer = answer;
        draining.GoAway(TunnelError.Draining, "the node drains");
        using var client = await ConnectAsync();
        for (var dials = 0; dials < 4; dials++)
            await _node.Requests.Reader.ReadAsync(_soon.Token);

        _node.Answer = "101 Switching Protocols";

        var (_, open) = await (await _node.NextTunnelAsync(_soon.Token)).Handler.Opened.Reader.ReadAsync(_soon.Token);
        Assert.Equal(("db", true), (open.EndpointId, open.Session!.FollowsOutage));
    }

    [Fact]
    public async Task Connection_WithARefusedToken_IsResetAfterOneDial()
    {
        _time = new TestClock();
        _node.Answer = TestNode.Unauthorized;

        await Assert.ThrowsAsync<SocketException>(async () =>
        {
            using var client = await ConnectAsync();
            await client.ReceiveAsync(new byte[1], _soon.Token);
        });

        Assert.Equal(1, _node.Requests.Reader.Count);
    }

    [Fact]
    public async Task Probe_WhileTheServersRefuse_SaysWhyOnce_AndThenLetsThePodStart()
    {
        _node.Answer = TestNode.Unauthorized;
        string[] probe = ["probe", "--ready", "--bind-addr", $"{Forwarder.ProbeAddress}"];

        var (exitCode, _, error) = await CommandLine.RunAsync(probe);

        Assert.Equal(1, exitCode);
        Assert.Contains("rejected the credential", error, StringComparison.Ordinal);
        Assert.Equal(0, (await CommandLine.RunAsync(probe)).ExitCode);
    }

    [Fact]
    public async Task Report_OfATroubleThatLastsOrChanges_NeverFailsTwoProbesInARow()
    {
        var clock = new TestClock();
        var report = new TroubleReport(clock);
        var told = new List<string?>();
        foreach (var trouble in (string?[])["a", "a", "a", "a", "b", "b", null, "b"])
        {
            told.Add(await report.AskAsync(() => Task.FromResult(trouble)));
            clock.Advance(TimeSpan.FromSeconds(20));
        }

        Assert.Equal(["a", null, null, "a", null, "b", null, null], told);
    }

    [Fact]
    public async Task Drain_EndsOnlyWhenNoConnectionHasComeForAWhile()
    {
        var (clock, running) = (new TestClock(), new RunningStreams());
        var connector = new ServerConnector(new(), new(), TimeSpan.FromSeconds(5), clock);
        var dialer = new TunnelDialer([_node.Url], "/", connector, new CredentialSource("", "", clock, NullLogger.Instance), clock);
        await using var tunnel = new ForwardTunnel(dialer, clock, NullLogger.Instance);
        var drain = new SidecarPages(tunnel, running, clock).AnswerAsync(new LocalRequest("/drain", IsOrder: true), _soon.Token);

        running.Begin();
        running.End();
        Assert.Equal(SidecarPages.QuietTime, await clock.ElapseAsync(typeof(SidecarPages)));
        Assert.Equal(SidecarPages.QuietTime, await clock.WhenTimerAsync(typeof(SidecarPages)));
        Assert.False(drain.IsCompleted);
        clock.Advance(SidecarPages.QuietTime);

        Assert.Equal(200, (await drain)?.Status);
    }

    [Fact]
    public void EndpointIds_OfPorts_FollowTheProtocolsRule()
    {
        var random = TestSeed.CreateRandom();
        string[] parts = ["a", "Z", "0", "-", "_", ".", "é", "\u212A", new('x', 31)];
        for (var i = 0; i < 5000; i++)
        {
            var id = string.Concat(random.GetItems(parts, random.Next(6)));

            Assert.True(EndpointId.IsValid(id) == (new ForwardedPort(new LocalhostEndPoint(1), id).FindProblem() is null), id);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _node.DisposeAsync();
        await _run;
        await (_forwarder?.DisposeAsync() ?? default);
        _folder.Dispose();
        _stop.Dispose();
        _soon.Dispose();
    }

    private PortForwarder StartForwarder()
    {
        var options = new PortForwarderOptions
        {
            EndpointId = "db",
            Server = _node.Url,
            TokenFile = _folder.Write("token", "first"),
            ProbeAddress = "127.0.0.1:0",
            ServerConnectTimeout = TimeSpan.FromMinutes(1),
            GracePeriod = TimeSpan.Zero,
        };
        var forwarder = new PortForwarder(options, NullLoggerFactory.Instance, _time);
        _run = forwarder.RunAsync(_stop.Token);
        return forwarder;
    }

    private async Task<Socket> ConnectAsync()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(Forwarder.LocalAddress, _soon.Token);
        return socket;
    }
}
