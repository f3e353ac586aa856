using Pico.Model;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Sites;

public sealed class EndpointSiteTests
{
    [Theory]
    [InlineData("big-web", "workload cluster big")]
    [InlineData("big-build-17", "workload cluster big")]
    [InlineData("BIG-build-17", "workload cluster big")]
    [InlineData("till", "workload cluster third")]
    [InlineData("acme-db", "customer acme")]
    [InlineData("small-web", "workload cluster small")] // an item comes before another cluster's rule
    [InlineData("small-wiki", "shared endpoint small-wiki")]
    [InlineData("catalog", "shared endpoint catalog")]
    [InlineData("big-claimed", null)] // a prefix does not permit a PicoEndpoint's ID
    [InlineData("orders", null)]
    public async Task Endpoint_BelongsToItsOwner_OrToTheOnlyClusterThatMayRegisterIt(string endpointId, string? site)
    {
        await using var scene = await SiteScene.StartAsync();
        scene.Customers.Add("acme", "{name: db}");
        scene.Permit("third", "third-*", "till", "small-w*");
        scene.Claims.Claim("big-claimed", "team");

        Assert.Equal(site ?? SiteId.Others.Describe(), scene.Routes.SiteOf(endpointId).Describe());
    }
}
