using Pico.Server.Relays;
using Pico.Server.Relays.Legs;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Opening;
using Pico.Tests.Fixtures.Server;
using Pico.Tests.Fixtures.Tunnel;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Relays.Legs;

/// <summary>Neither end of a session can make a node keep its leg for ever.</summary>
public sealed class LegBoundsTests
{
    [Fact(Timeout = 120_000)]
    public async Task Leg_WhoseServiceHasReset_WhileItsClientDoesNotRead_Ends()
    {
        var clock = new TestClock(PacedClock.Shared.GetUtcNow());
        await using var node = new LinkedNode("node");
        await using TunnelPair forwarder = await TunnelPair.CreateAsync(), agent = await TunnelPair.CreateAsync();
        forwarder.ServerHandler.AutoAccept = agent.ClientHandler.AutoAccept = false;
        var ticket = new SessionTicket { Secret = 1 };
        var open = new StreamOpen { EndpointId = "db", Protocol = EndpointProtocol.Tcp, Session = ticket };
        var (opening, connecting) = (forwarder.Client.OpenAsync(open, Stop).AsTask(), agent.Server.OpenAsync(open, Stop).AsTask());
        var (offered, _) = await forwarder.ServerHandler.Opened.Reader.ReadAsync(Stop);
        var (atAgent, _) = await agent.ClientHandler.Opened.Reader.ReadAsync(Stop);
        atAgent.Accept(ticket with { Number = 7 });
        var upstream = new LocalUpstream(agent.Server, new Registration { Id = 1, EndpointId = "db", Protocol = EndpointProtocol.Tcp }, clock);
        var relayed = new RelayedStream(ConnectResult.Opened(upstream, await connecting), Caller: new() { Session = ticket });
        using var leg = new LegJoin(node.Get<CarriedLegs>(), offered, relayed, clock);
        leg.Accept(node.Get<OpenStreams>());
        var running = StreamSplice.RunAsync(leg, Stop);
        await using var atForwarder = await opening;
        var writing = atAgent.WriteAsync(new byte[32 * 1024 * 1024], Stop).AsTask();
        await Eventually.TrueAsync(() => forwarder.Server.WindowWaits > 0 && leg.Bytes.IsWriting);

        atAgent.Abort(StreamError.ServiceReset);

        await Assert.ThrowsAsync<StreamException>(() => writing);
        await Eventually.TrueAsync(() =>
        {
            clock.Advance(TimeSpan.FromMinutes(5));
            return running.IsCompleted;
        });
        Assert.Equal(StreamError.ServiceReset, leg.Break?.Code);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(30, true)]
    [InlineData(-1, false)]
    [InlineData(1000, false)]
    public void Note_IsRead_OnlyWithAnIdleTimeoutThatATimerTakes(int days, bool isRead)
    {
        var note = new SessionNote(Token: null, TimeSpan.FromDays(days));

        Assert.Equal(isRead ? note : null, SessionNote.Read(note.Write()));
    }
}
