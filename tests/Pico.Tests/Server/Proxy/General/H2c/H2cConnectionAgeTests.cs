using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Server.Upstreams.Pooling;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General.H2c;

public sealed class H2cConnectionAgeTests
{
    // .NET's HTTP client measures the age with the real clock.
    [Fact(Timeout = 180_000)]
    [Slow(OnlyWaits = true)]
    public async Task Connection_ThatIsNeverIdleForLong_IsReplacedSoThatRequestsFollowTheService()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        await using var old = await TestService.StartAsync(HttpProtocols.Http2, context => context.Response.WriteAsync("old"));
        await using var moved = await TestService.StartAsync(HttpProtocols.Http2, context => context.Response.WriteAsync("moved"));
        await using var server = await ProxyTestServer.StartAsync();
        var port = old.Port;
        await server.AddAsync("rpc", EndpointProtocol.H2C, stream => ProxyTestServer.To(port)(stream));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);
        Assert.Equal("old", await client.GetStringAsync("/", cancellationToken));

        port = moved.Port;

        while (await client.GetStringAsync("/", cancellationToken) != "moved")
            await Task.Delay(IdleStreams.MaxTimeInUse / 20, PacedClock.Shared, cancellationToken);
    }
}
