using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Agent.Net;
using Pico.Agent.Proxying;
using Pico.Core.Addresses;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Agent.Dialing;

/// <summary>Hosts with an address that drops packets. The clock stands still, so what happens has waited only for the time that the test lets pass.</summary>
public sealed class DeadAddressTests : IDisposable
{
    private static readonly IPAddress Dead = IPAddress.Parse("127.0.0.2");
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(250);

    private readonly TestClock _clock = new();
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Socket _filler = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _filler.Dispose();
        _listener.Dispose();
    }

    [Fact(Timeout = 60_000)]
    public async Task Host_WhoseFirstAddressIsDead_IsReachedAfterAQuarterSecond_AndTheLoserIsClosed()
    {
        using var service = new TestService();
        DropPacketsAt(service.Port);
        var sockets = new List<Socket>();

        var connecting = TcpConnector.ConnectAsync([Dead, IPAddress.Loopback], service.Port, ConnectTimeout, _clock, Cancel, sockets.Add);
        Assert.Single(sockets);
        Assert.Equal(Delay, await _clock.ElapseAsync(typeof(DialRace<>)));

        using var winner = await connecting;
        Assert.Same(sockets[1], winner);
        Assert.True(sockets[0].SafeHandle.IsClosed);
    }

    [Fact(Timeout = 60_000)]
    public async Task Destination_WithAnOfflineAddress_WaitsForItOnlyOnce()
    {
        using var service = new TestService();
        DropPacketsAt(service.Port);
        using var connector = new DestinationConnector(() => null, _clock, _ => [Dead, IPAddress.Loopback]);
        var allow = AllowList.Parse($"sql.corp:{service.Port}+127.0.0.1:{service.Port}+{Dead}:{service.Port}", out _)!;
        var destination = Destination.Parse("sql.corp", service.Port)!;

        var connecting = connector.ConnectAsync(allow, destination, ConnectTimeout, Cancel);
        Assert.Equal(Delay, await _clock.ElapseAsync(typeof(DialRace<>)));
        using var first = await connecting;
        using var second = await connector.ConnectAsync(allow, destination, ConnectTimeout, Cancel);

        for (var i = 0; i < 2; i++)
            (await service.Connections.Reader.ReadAsync(Cancel)).Dispose();
        Assert.Equal(Delay, _clock.GetUtcNow() - _clock.Start);
    }

    [Fact(Timeout = 60_000)]
    public async Task Resume_WhoseOwnServerIsDead_ReachesTheNextAfterAQuarterSecond_AndThenStartsThere()
    {
        await using var node = new TestNode();
        DropPacketsAt(node.Port);
        var connector = new ServerConnector(TlsSettings.Default, new(), ConnectTimeout, _clock);
        var credentials = new CredentialSource("", "", _clock, NullLogger.Instance);
        var dialer = new TunnelDialer([new Uri($"ws://{Dead}:{node.Port}"), node.Url], "/pico/v1/tunnel", connector, credentials, _clock);

        var dialing = dialer.RedialAsync(new Credential(""), new DialWay(0, Dead), skipped: 0, DialMode.Resume, Cancel);
        await _clock.WhenTimerAsync(typeof(DialRace<>), count: 2); // the race of the addresses runs inside the race of the dials
        Assert.Contains(Delay, _clock.TimeLeftOf(typeof(DialRace<>)));
        _clock.Advance(Delay);
        var dialed = await dialing;
        await using var first = dialed.Transport;
        await using var second = (await dialer.RedialAsync(dialed.Credential, dialed.Way, skipped: 0, DialMode.Resume, Cancel)).Transport;

        Assert.Equal(new DialWay(1, IPAddress.Loopback), dialed.Way);
    }

    [Theory]
    [InlineData("::1 ::2 ::3 10.0.0.1", null, "::1 10.0.0.1 ::2 ::3")]
    [InlineData("::1 ::2 10.0.0.1 10.0.0.2", "10.0.0.2", "10.0.0.2 ::1 10.0.0.1 ::2")]
    [InlineData("10.0.0.1 10.0.0.2 10.0.0.3", "10.0.0.2", "10.0.0.2 10.0.0.3 10.0.0.1")]
    [InlineData("10.0.0.1 10.0.0.2", "10.0.0.9", "10.0.0.1 10.0.0.2")]
    public void Addresses_BeginAtTheWinner_AndFamiliesTakeTurns(string addresses, string? winner, string expected)
    {
        var ordered = AddressOrder.Of([.. addresses.Split(' ').Select(IPAddress.Parse)], winner is null ? null : IPAddress.Parse(winner));

        Assert.Equal(expected, string.Join(' ', ordered.AsEnumerable()));
    }

    /// <summary>Linux drops the SYNs for a listener whose queue is full.</summary>
    private void DropPacketsAt(int port)
    {
        _listener.Bind(new IPEndPoint(Dead, port));
        _listener.Listen(0);
        _filler.Connect(Dead, port);
        Assert.True(_listener.Poll(TimeSpan.FromSeconds(30), SelectMode.SelectRead));
    }
}
