using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General;

/// <summary>Fields that say something by being there, without a value: they reach clients of both versions.</summary>
public sealed class EmptyFieldTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("1.1", EndpointProtocol.Http)]
    [InlineData("2.0", EndpointProtocol.Http)]
    [InlineData("1.1", EndpointProtocol.H2C)]
    [InlineData("2.0", EndpointProtocol.H2C)]
    public async Task FieldsAndTrailers_WithoutAValue_Pass(string version, EndpointProtocol protocol)
    {
        await using var service = await TestService.StartAsync(protocol == EndpointProtocol.Http ? HttpProtocols.Http1 : HttpProtocols.Http2, async context =>
        {
            context.Response.Headers["X-Next-Page"] = "";
            context.Response.Headers["X-Mixed"] = new(["a", "", "b"]);
            await context.Response.WriteAsync("hello");
            if (context.Response.SupportsTrailers())
                context.Features.Get<IHttpResponseTrailersFeature>()!.Trailers["X-Sum"] = "";
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", protocol, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("a", new Version(version));

        using var answer = await client.GetAsync("/", Cancel);

        Assert.Equal("hello", await answer.Content.ReadAsStringAsync(Cancel));
        Assert.Equal([""], answer.Headers.NonValidated["X-Next-Page"]);
        Assert.Equal(["a", "", "b"], answer.Headers.NonValidated["X-Mixed"]);
        if (version == "2.0" && protocol == EndpointProtocol.H2C)
            Assert.Equal([""], answer.TrailingHeaders.NonValidated["X-Sum"]);
    }

    [Fact]
    public async Task Trailer_WithoutAValue_PassesFromHttp1ToHttp2()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, ProxyTestServer.Script("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n0\r\nX-Sum:\r\n\r\n"));
        using var client = server.CreateClient("a", HttpVersion.Version20);

        using var answer = await client.GetAsync("/", Cancel);

        Assert.Equal([""], answer.TrailingHeaders.NonValidated["X-Sum"]);
    }

    [Fact]
    public async Task SwitchedResponse_FieldWithoutAValue_Passes()
    {
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("a", EndpointProtocol.Http, ProxyTestServer.Script(
            "HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\nConnection: Upgrade\r\nX-Empty:\r\n\r\n", close: true));

        var answer = await server.AskAsync("GET / HTTP/1.1\r\nHost: a.example.com\r\nUpgrade: x\r\nConnection: Upgrade\r\n\r\n");

        Assert.StartsWith("HTTP/1.1 101 ", answer, StringComparison.Ordinal);
        Assert.Contains("\r\nX-Empty: \r\n", answer, StringComparison.Ordinal);
    }
}
