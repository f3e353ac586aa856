using Pico.Server.Tcp.Forward;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.Forward;

/// <summary>A sidecar's connection comes to a server that has not seen its endpoint.</summary>
public sealed class AgentReturnTests
{
    [Theory(Timeout = 120_000)]
    [InlineData(0, false, 123, true)]
    [InlineData(60, true, 123, true)]
    [InlineData(60, false, 123, false)]
    [InlineData(0, false, 0, false)]
    public async Task Connection_WaitsForItsAgent_OnlyAfterAStartOrAnOutage(int age, bool followsOutage, int patience, bool waits)
    {
        var clock = new TestClock(PacedClock.Shared.GetUtcNow());
        await using var server = await TestServer.StartAsync(time: clock);
        clock.Advance(TimeSpan.FromSeconds(age));
        await using var forward = await TestAgent.ConnectAsync(server.Server.ProxyAddress, path: "/pico/v1/forward");
        var left = TimeSpan.FromMilliseconds(patience);
        var ticket = new SessionTicket { Secret = 1, Patience = left, FollowsOutage = followsOutage };

        var stop = TestContext.Current.CancellationToken;
        var (known, mistyped) = (Open("db", stop), Open("bd", stop));

        if (waits)
        {
            Assert.Equal(left, await clock.WhenTimerAsync(typeof(AgentReturn), count: 2));
            await using var agent = await server.ServeTcpAsync("db");
            await (await known).DisposeAsync();
            Assert.False(mistyped.IsCompleted);
            clock.Advance(left);
        }

        Assert.Equal(StreamError.UnknownEndpoint, (await Assert.ThrowsAsync<StreamException>(() => mistyped)).Error);

        Task<TunnelStream> Open(string id, CancellationToken cancellationToken) =>
            forward.Tunnel.OpenAsync(new() { EndpointId = id, Protocol = EndpointProtocol.Tcp, Session = ticket }, cancellationToken).AsTask();
    }
}
