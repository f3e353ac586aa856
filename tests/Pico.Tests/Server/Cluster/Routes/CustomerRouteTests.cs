using Pico.Server.Cluster.Routes;
using Pico.Server.Upstreams;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Cluster.Routes;

/// <summary>A route that says that its agents have a customer's secret.</summary>
public sealed class CustomerRouteTests
{
    [Fact]
    public async Task Route_ThatIsOutOfDate_LeadsToNoOtherAgent()
    {
        await using LinkedNode client = new("client"), tunnel = new("tunnel");
        client.MeetEachOther(tunnel);
        await tunnel.ServeAsync("acme-db");

        client.Hear(tunnel, "acme-db", new RouteValue(EndpointProtocol.Tcp, 1, Traits: UpstreamTraits.OfCustomer));
        var late = await client.ConnectAsync("acme-db");
        client.Hear(tunnel, "acme-db");
        var told = await client.ConnectAsync("acme-db");

        Assert.Equal((false, true), (late.IsConnected, told.IsConnected));
        await told.Stream!.DisposeAsync();
    }
}
