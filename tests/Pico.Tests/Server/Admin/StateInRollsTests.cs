using System.Net;
using System.Net.Sockets;
using Pico.Model;
using Pico.Server.Admin.Status;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Admin;

/// <summary>The cluster's view shows an endpoint's worst state at any node. So no node may blame an endpoint for what a roll does to its links.</summary>
public sealed class StateInRollsTests
{
    [Theory]
    [InlineData(false, EndpointState.Unavailable)]
    [InlineData(true, EndpointState.Healthy)]
    public async Task Endpoint_BehindAClosedLink_HasTroubleUnlessThisNodeDrains(bool isDraining, EndpointState expected)
    {
        await using var here = new LinkedNode("here");
        await using var other = new LinkedNode("other");
        var link = AddRoute(here, other);
        if (isDraining)
            here.Get<NodeLifecycle>().BeginDraining();

        link.Leave();

        Assert.Equal(expected, StateAt(here));
    }

    [Fact]
    public async Task Endpoint_BehindALinkWithASlowHandshake_IsHealthy()
    {
        var time = new TestClock();
        using var slow = new TcpListener(IPAddress.Loopback, 0);
        slow.Start();
        await using var here = new LinkedNode("here", time: time);
        await using var other = new LinkedNode("other", advertised: (IPEndPoint)slow.LocalEndpoint);
        var link = AddRoute(here, other);
        _ = here.ConnectAsync("db");
        using var dialed = await slow.AcceptSocketAsync(TestContext.Current.CancellationToken);

        time.Advance(LinkOptions.UsualHandshake * 2);

        Assert.True(link.IsHesitating);
        Assert.Equal(EndpointState.Healthy, StateAt(here));
    }

    [Fact]
    public async Task Endpoint_AlsoAtANodeThatCannotBeReached_IsHealthyWhileAnotherServesIt()
    {
        var time = new TestClock();
        await using var here = new LinkedNode("here", time: time);
        await using var unaware = new LinkedNode("unaware");
        await using var third = new LinkedNode("third");
        here.Meet(unaware);
        here.Hear(unaware, "db");
        Assert.False((await here.ConnectAsync("db")).IsConnected);
        Assert.True(here.Get<PeerDirectory>().All.Single().Link.IsDown);
        here.Meet(third, draining: true);
        here.Hear(third, "db");

        Assert.Equal(EndpointState.Healthy, StateAt(here));
        time.Advance(LinkOptions.JoinGracePeriod);
        Assert.Contains(here.Get<PeerDirectory>().All, peer => peer.Link.IsBroken);
        Assert.Equal(EndpointState.Healthy, StateAt(here));
    }

    [Theory]
    [InlineData(StreamError.UnknownEndpoint, EndpointState.Healthy)]
    [InlineData(StreamError.Draining, EndpointState.Healthy)]
    [InlineData(StreamError.ServiceUnreachable, EndpointState.Degraded)]
    public async Task Endpoint_RefusedAtOneOfTwoNodes_IsDegradedUnlessItsAgentHasMoved(StreamError refusal, EndpointState expected)
    {
        await using var here = new LinkedNode("here", time: new TestClock());
        await using var former = new LinkedNode("former");
        await using var next = new LinkedNode("next");
        var agent = await former.ServeAsync("db");
        agent.AutoAccept = false;
        AddRoute(here, former);
        var connecting = here.ConnectAsync("db");
        await using var asked = (await agent.Opened.Reader.ReadAsync(TestContext.Current.CancellationToken)).Stream;
        asked.Refuse(refusal, "");
        Assert.False((await connecting).IsConnected);
        Assert.True(here.Routes.Endpoints.Single().Upstreams[0].IsEjected);

        here.Meet(next);
        here.Hear(next, "db");

        Assert.Equal(expected, StateAt(here));
    }

    [Fact]
    public async Task Endpoint_WhoseRouteArrivesBeforeItsNodesMetadata_IsHealthy()
    {
        await using var here = new LinkedNode("here");
        await using var other = new LinkedNode("other");

        here.Observer.OnMemberUp(other.Member);
        here.Hear(other, "db");

        Assert.Equal(EndpointState.Healthy, StateAt(here));
    }

    private static PeerLink AddRoute(LinkedNode here, LinkedNode other)
    {
        here.MeetEachOther(other);
        here.Hear(other, "db");
        return here.Get<PeerDirectory>().All.Single().Link;
    }

    private static EndpointState StateAt(LinkedNode node) =>
        new EndpointReporter(node.Get<NodeIdentity>(), node.Get<NodeLifecycle>(), node.Get<TimeProvider>()).Snapshot(node.Routes.Endpoints.Single()).State;
}
