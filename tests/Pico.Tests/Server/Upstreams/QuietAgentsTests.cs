using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Agent;
using Pico.Agent.Endpoints;
using Pico.Agent.Tunnels;
using Pico.Server.Cluster.Routes;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using HttpService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Upstreams;

/// <summary>Real agents and nodes at rest: how often they dial, and which kept streams get a request after a pause.</summary>
public sealed class QuietAgentsTests : IDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2.1);

    private readonly HttpClient _http = new() { Timeout = PacedClock.RealPatience, DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _http.Dispose();

    [Theory(Timeout = 180_000)]
    [InlineData("node-1")]
    [InlineData("another-name")]
    public async Task Agent_AtALoneNode_DialsTwiceAtItsStart_AndTwiceAfterTheNodesCrash(string nextNodeId)
    {
        await using var first = await TestServer.StartAsync();
        await using var next = await TestServer.StartAsync(options => options.NodeId = nextNodeId);
        using var balancer = new TcpRelay(first.Server.UpstreamAddress, TcpRelay.Secluded);
        // The agent's clock stands still. Otherwise a dial that takes a second on a busy machine gets another beside it.
        await using var agent = await StartAgentAsync(balancer.Url, "web/1", connections: 2, new TestClock());
        await first.StatusAsync(status => status.Tunnels.Count(tunnel => tunnel.Endpoints.Count == 1) == 2);
        Assert.Equal(2, balancer.Passed);

        balancer.Target = next.Server.UpstreamAddress;
        balancer.Cut();

        await next.StatusAsync(status => status.Tunnels.Count == 2);
        Assert.Equal(2 + 2, balancer.Passed);
    }

    [Fact(Timeout = 180_000)]
    public async Task Agent_AtALoneNode_LooksForAnotherOnlyWhenOneHasJoined()
    {
        var (clock, key) = (new TestClock(), TestCluster.CreateKey());
        await using var first = await TestServer.StartAsync(options => (options.Cluster.BindAddress, options.Cluster.Key) = ("127.0.0.1:0", key));
        using var balancer = new TcpRelay(first.Server.UpstreamAddress, TcpRelay.Secluded);
        await using var agent = await StartAgentAsync(balancer.Url, "web/1", connections: 2, clock);
        await first.StatusAsync(status => status.Tunnels.Count(tunnel => tunnel.Endpoints.Count == 1) == 2);
        Assert.Empty(clock.TimeLeftOf(typeof(TunnelSearch)));
        Assert.Empty(clock.TimeLeftOf(typeof(TunnelSlot)));

        await using var second = await TestServer.StartAsync(options =>
        {
            (options.NodeId, options.Cluster.BindAddress, options.Cluster.Key) = ("node-2", "127.0.0.1:0", key);
            options.Cluster.Join = [first.Server.ClusterAddress.ToString()];
        });

        await clock.WhenTimerAsync(typeof(TunnelSearch));
        var search = Assert.Single(clock.TimeLeftOf(typeof(TunnelSearch)));
        Assert.InRange(search, TimeSpan.Zero, TimeSpan.FromMinutes(1));
        Assert.Equal(2, balancer.Passed);
    }

    [Theory(Timeout = 180_000)]
    [Slow(OnlyWaits = true)]
    [InlineData("http", HttpProtocols.Http1)]
    [InlineData("h2c", HttpProtocols.Http2)]
    public async Task Request_AfterAPause_WhoseAgentHasFrozen_IsAnsweredByTheOther(string scheme, HttpProtocols protocols)
    {
        await using var near = await HttpService.StartAsync(protocols, context => context.Response.WriteAsync("frozen"));
        await using var far = await HttpService.StartAsync(protocols, context => context.Response.WriteAsync("well"));
        await using var cluster = await TestCluster.StartAsync(2);
        using var balancer = new TcpRelay(cluster[0].Server.UpstreamAddress);
        await using var frozen = await StartAgentAsync(balancer.Url, $"web/{scheme}://127.0.0.1:{near.Port}", connections: 2);
        await using var well = await StartAgentAsync(UrlOf(cluster[1]), $"web/{scheme}://127.0.0.1:{far.Port}");
        await cluster.KnowAsync("web", upstreams: 3);
        Assert.Equal("frozen", await GetAsync(cluster[0]));
        await Task.Delay(Pause, PacedClock.Shared, Cancel);

        balancer.Target = null;
        balancer.Silence();
        var began = PacedClock.Shared.GetTimestamp();

        Assert.Equal("well", await GetAsync(cluster[0]));
        TestContext.Current.TestOutputHelper!.WriteLine($"Answered after {PacedClock.Shared.GetElapsedTime(began).TotalSeconds:0.0} s.");
    }

    [Theory(Timeout = 180_000)]
    [Slow(OnlyWaits = true)]
    [InlineData("http", HttpProtocols.Http1)]
    [InlineData("h2c", HttpProtocols.Http2)]
    public async Task Request_AfterAPause_ToTheOnlyAgent_TakesItsKeptStream_AlsoIfTheAgentHasTunnelsToTwoNodes(string scheme, HttpProtocols protocols)
    {
        await using var service = await HttpService.StartAsync(protocols, context => context.Response.WriteAsync(context.Connection.Id));
        await using var cluster = await TestCluster.StartAsync(2);
        var endpoints = EndpointSpecParser.Parse([$"web/{scheme}://127.0.0.1:{service.Port}"], []);
        await using var agent = new RunningAgent(new AgentOptions { Endpoints = endpoints, Servers = [UrlOf(cluster[0]), UrlOf(cluster[1])], Connections = 2 });
        await cluster.KnowAsync("web", upstreams: 2);
        var connection = await GetAsync(cluster[0]);

        await Task.Delay(Pause, PacedClock.Shared, Cancel);

        Assert.Equal(connection, await GetAsync(cluster[0]));
    }

    [Theory(Timeout = 180_000)]
    [Slow(OnlyWaits = true)]
    [InlineData("http", HttpProtocols.Http1)]
    [InlineData("h2c", HttpProtocols.Http2)]
    public async Task Request_JustAfterANatForgotBothTunnelsOfTheOnlyAgent_IsServed(string scheme, HttpProtocols protocols)
    {
        await using var service = await HttpService.StartAsync(protocols, context => context.Response.WriteAsync("served"));
        await using var node = await TestServer.StartAsync(options => options.Proxy.ConnectTimeout = TimeSpan.FromMinutes(1));
        using var balancer = new TcpRelay(node.Server.UpstreamAddress);
        await using var agent = await StartAgentAsync(balancer.Url, $"web/{scheme}://127.0.0.1:{service.Port}", connections: 2);
        await node.StatusAsync(status => status.Tunnels.Count(tunnel => tunnel.Endpoints.Count == 1) == 2);

        balancer.Silence();

        Assert.Equal("served", await GetAsync(node));
    }

    [Theory]
    [InlineData("")]
    [InlineData("idle-timeout=30m")]
    public void Route_WithASoleAgent_IsReadWhole_AndAlsoWithoutItsLastField(string settings)
    {
        Assert.True(Pico.Core.Endpoints.EndpointPolicy.TryParse(settings, out var policy, out _));
        var route = new RouteValue(EndpointProtocol.Http, 2) { Policy = policy, SoleAgent = 0x0102030405060708 };

        Assert.True(RouteValue.TryDecode(route.Encode(), out var whole));
        Assert.True(RouteValue.TryDecode(route.Encode().AsSpan(..^sizeof(ulong)), out var shortened));

        Assert.Equal((route, route with { SoleAgent = 0 }), (whole, shortened));
    }

    private static Uri UrlOf(TestServer node) => new($"ws://{node.Server.UpstreamAddress}");

    private static Task<RunningAgent> StartAgentAsync(Uri server, string endpoint, int connections = 1, TimeProvider? time = null) =>
        RunningAgent.StartAsync(new() { Endpoints = EndpointSpecParser.Parse([endpoint], []), Servers = [server], Connections = connections }, time: time);

    private async Task<string> GetAsync(TestServer node)
    {
        using var response = await _http.GetAsync(new Uri($"http://{node.Server.ProxyAddress}/"), Cancel);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        return await response.Content.ReadAsStringAsync(Cancel);
    }
}
