using Pico.Core.Endpoints;
using Pico.Model.Customers;
using Pico.Server.Tunnels;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Access;

/// <summary>A request can leave with its OPEN, before its stream is watched. No byte of it leaves a node that knows that the client is refused.</summary>
public sealed class EarlyRequestAccessTests
{
    private const string Harmless = "harmless", Narrower = "narrower access", Revoked = "revoked token", Unlisted = "unlisted account";
    private const string Suspended = "suspended customer", NoSecret = "revoked secret", NoEntry = "removed entry";

    // No other timer has this time. It starts after the client's admission and the choice of an upstream, just before OPEN.
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(47);

    // An HTTP/1.1 client takes the lean path, and the others the general one.
    public static MatrixTheoryData<string, string> Rows { get; } = new(
        [Narrower, Revoked, Unlisted, Suspended, NoSecret, NoEntry], ["CONNECT HTTP/1.1", "CONNECT HTTP/2"]);

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Rows))]
    public async Task Access_ThatEndsJustBeforeTheOpen_LetsNoByteLeave(string change, string way) =>
        Assert.Equal((false, 0), await RequestAsync(change, way));

    [Fact(Timeout = 180_000)]
    public async Task Access_ThatEndsJustBeforeTheOpen_LetsNoByteLeave_AlsoBeforeOpenStreamsAreReviewed() =>
        Assert.Equal((false, 0), await RequestAsync(Narrower, "CONNECT HTTP/1.1", holdsReviews: true));

    [Fact(Timeout = 180_000)]
    public async Task Access_ThatWidensJustBeforeTheOpen_LetsTheRequestPass()
    {
        var (isServed, sent) = await RequestAsync(Harmless, WayIn.Plain);

        Assert.True(isServed);
        Assert.True(sent > 0);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("access=nobody", false)]
    [InlineData("access=nobody", true)]
    [InlineData("access=192.0.2.0/24", false)]
    [InlineData("access=192.0.2.0/24", true)]
    public async Task AgentsOwnRule_ThatRefusesTheClient_LetsNoByteLeave(string settings, bool isRelayed)
    {
        await using var cluster = await TestCluster.StartAsync(isRelayed ? 2 : 1);
        await using var agent = await TestAgent.ConnectAsync(cluster[0]);
        Assert.Null(await agent.Tunnel.RegisterAsync(RegistrationWith(settings), Stop));
        await cluster.KnowAsync("web", 1);
        await using var client = await ConnectAsync(cluster[isRelayed ? 1 : 0].Server.ProxyAddress.Port);

        await client.WriteAsync("GET / HTTP/1.1\r\nHost: localhost\r\nx-pico-endpoint: web\r\n\r\n"u8.ToArray(), Stop);

        await client.ExpectAsync("HTTP/1.1 403");
        Assert.Equal(0, Assert.Single(cluster[0].Get<AgentTunnels>().All).Connection.Bytes.Sent);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("access=nobody", false)]
    [InlineData("access=10.0.0.0/8", true)]
    public async Task AgentsOwnRule_ThatTheClientsNodeHasNotHeardOf_StopsTheRequestIfItDeniesAll(string settings, bool passes)
    {
        await using var clientsNode = new LinkedNode("a");
        await using var tunnelsNode = new LinkedNode("b");
        await using var agent = await Fixtures.Tunnel.TunnelPair.CreateAsync();
        Assert.True(EndpointPolicy.TryParse(settings, out var policy, out _));
        Assert.Null(tunnelsNode.Routes.Add(new LocalUpstream(agent.Server, RegistrationWith(settings), PacedClock.Shared) { Policy = policy }));
        clientsNode.MeetEachOther(tunnelsNode);
        clientsNode.Hear(tunnelsNode, "web", EndpointProtocol.Http);

        Assert.Equal(passes, (await clientsNode.ConnectAsync("web")).IsConnected);
    }

    private static Registration RegistrationWith(string settings) => new() { Id = 1, EndpointId = "web", Protocol = EndpointProtocol.Http, Policy = settings };

    /// <summary>Makes the change just before the OPEN. Returns how many bytes have left the node toward the service.</summary>
    private static async Task<(bool IsServed, long Sent)> RequestAsync(string change, string way, bool holdsReviews = false)
    {
        await using var scene = await AccessScene.StartAsync(isRelayed: false, options => options.Proxy.ConnectTimeout = ConnectTimeout);
        await using var client = new WayIn(scene, way, scene.Token("jobs/sync"));
        Assert.True(await client.TryConnectAsync());
        Assert.True(scene.ClientProxy.Server.Get<RouteTable>().TryGet(AccessScene.Web, out var endpoint));
        await Eventually.TrueAsync(() => endpoint.Upstreams[0].Idle.Count > 0);
        endpoint.Upstreams[0].CloseIdle();
        var onward = Assert.Single(scene.ClientProxy.TunnelNode.Get<AgentTunnels>().All, tunnel => tunnel.Token.Customer == "wiki").Connection;
        using var held = holdsReviews ? await HeldReviews.BeginAsync(scene) : null;
        var (before, changes) = (onward.Bytes.Sent, 0);
        scene.ClientProxy.Date.CreatingTimer += dueTime =>
        {
            if (dueTime == ConnectTimeout && Interlocked.Increment(ref changes) == 1)
                Apply(scene, change);
        };

        var isServed = await client.TryUseAsync();

        Assert.NotEqual(0, changes);
        return (isServed, onward.Bytes.Sent - before);
    }

    private static void Apply(AccessScene scene, string change)
    {
        if (change == Revoked)
            scene.ClientProxy.Options.Proxy.Auth.RevokedFeed.Set("jobs/sync");
        else
            scene.Change(ChangeOf(change));
    }

    private static Func<Customer, Customer> ChangeOf(string change) => change switch
    {
        Narrower => AccessScene.OnlyForOtherNetworks,
        Unlisted => AccessScene.Listing("jobs/other"),
        Suspended => record => record with { IsSuspended = true },
        NoSecret => record => record with { Credentials = [] },
        NoEntry => record => record with { Endpoints = [] },
        _ => AccessScene.Listing("jobs/sync", "jobs/other", "reports/*"),
    };

    /// <summary>Keeps the node from reviewing its open streams after a change, as a busy thread pool does.</summary>
    private sealed class HeldReviews : IDisposable
    {
        private readonly TaskCompletionSource _released = new();

        public static async Task<HeldReviews> BeginAsync(AccessScene scene)
        {
            var (hold, begun) = (new HeldReviews(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
            scene.ClientProxy.Server.Get<OpenStreams>().Reviewed += (_, _) =>
            {
                begun.TrySetResult();
                hold._released.Task.Wait(ClientProxyScene.Patience);
            };
            scene.Change(ChangeOf(Harmless));
            await begun.Task.WaitAsync(Stop);
            return hold;
        }

        public void Dispose() => _released.TrySetResult();
    }
}
