using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Server.Admin;

/// <summary>The status says which namespace has an endpoint ID.</summary>
public sealed class EndpointOwnerTests
{
    [Fact(Timeout = 120_000)]
    public async Task Status_OfAnEndpoint_NamesItsOwner()
    {
        await using var scene = new RegistryScene();
        var server = await scene.StartAsync();
        Assert.Null(await (await scene.ConnectAsync(server, "shop")).RegisterAsync("orders"));

        var (_, output, _) = await CommandLine.RunAsync("status", "endpoint", "orders", "--server", $"http://{server.Server.AdminAddress}");

        Assert.Matches("owner +namespace shop +ConfigMap pico-ids", output);
    }
}
