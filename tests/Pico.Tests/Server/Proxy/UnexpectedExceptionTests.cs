using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Proxy;

/// <summary>A bug, or exhausted memory, costs the request that meets it, and no place of the endpoint's limit.</summary>
public sealed class UnexpectedExceptionTests
{
    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Request_ThatMeetsAnException_IsCountedOut(string way)
    {
        await using var site = await Site.StartAsync(way);
        var endpoint = AddThrowingUpstream(site, way.EndsWith('2') ? EndpointProtocol.H2C : EndpointProtocol.Http);

        var answer = await Record.ExceptionAsync(async () => Assert.Equal(200, (await site.AskAsync("GET web")).Status));

        Assert.NotNull(answer);
        await site.Cluster[0].StatusAsync(status => status.Nodes[0].RequestsInFlight == 0);
        Assert.Equal(0, endpoint.Load.InFlight);
    }

    [Fact]
    public async Task Connection_ThatMeetsAnException_IsCountedOut()
    {
        await using var site = await Site.StartAsync(configure: o => o.Proxy.Ports = [Port("web")]);
        var endpoint = AddThrowingUpstream(site, EndpointProtocol.Tcp);

        await AssertTurnedAwayAsync((await site.Cluster[0].PortAsync("web")).Port);

        Assert.Equal(0, endpoint.Load.InFlight);
    }

    private static EndpointUpstreams AddThrowingUpstream(Site site, EndpointProtocol protocol)
    {
        var routes = site.Cluster[0].Get<RouteTable>();
        routes.Add(new TestUpstream("web", protocol: protocol) { OnBegin = () => throw new InvalidOperationException("a bug") });
        Assert.True(routes.TryGet("web", out var endpoint));
        return endpoint;
    }
}
