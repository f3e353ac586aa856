using System.Net;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Server.Proxy.General.H2c;

/// <summary>What an HTTP/2 service gets of a request: its fields as they were sent, and no frames that it would count as abuse.</summary>
public sealed class H2cRequestFramesTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 120_000)]
    [InlineData(ClientConnection.Fresh, null)]
    [InlineData(ClientConnection.Fresh, "body")]
    [InlineData(ClientConnection.Http2, null)]
    [InlineData(ClientConnection.Http2, "body")]
    public async Task RepeatedFields_ArriveApartAndInOrder(ClientConnection connection, string? body)
    {
        await using var scene = await HeaderScene.StartAsync();
        string[] roles = ["a, b", "", "reader", "reader", new('x', 126), new('y', 127), new('z', 255), new('w', 3000)];
        (string, string)[] headers = [.. roles.Select(role => ("role", role)), ("content-language", "de"), ("content-language", "en"), ("single", "a, b")];

        var received = await scene.SendAsync(new("POST", headers, body), connection, EndpointProtocol.H2C);

        var values = received!.ToLookup(field => field.Name, field => field.Value, StringComparer.OrdinalIgnoreCase);
        Assert.Equal(roles, values["role"]);
        Assert.Equal(["de", "en"], values["content-language"]);
        Assert.Equal(["a, b"], values["single"]);
    }

    [Fact(Timeout = 120_000)]
    public async Task RepeatedFields_ThatFillSeveralFrames_ArriveApart()
    {
        await using var scene = await HeaderScene.StartAsync();
        string[] roles = [.. "abcde".Select(letter => new string(letter, 4000))];

        var received = await scene.SendAsync(new("GET", [.. roles.Select(role => ("role", role))]), ClientConnection.Fresh, EndpointProtocol.H2C);

        Assert.Equal(roles, received!.Where(field => field.Name == "role").Select(field => field.Value));
    }

    [Fact(Timeout = 120_000)]
    public async Task Value_WithALineFeed_ReachesNoService()
    {
        await using var scene = await HeaderScene.StartAsync();

        Assert.Null(await scene.SendAsync(new("GET", [("role", "reader\nadmin")]), ClientConnection.Http2, EndpointProtocol.H2C));
    }

    [Fact(Timeout = 120_000)]
    public async Task RepeatedFields_OfAResponseAndItsTrailers_ArriveApart()
    {
        string[] roles = ["a, b", "c"];
        await using var service = await TestService.StartAsync(HttpProtocols.Http2, context =>
        {
            context.Response.Headers["role"] = roles;
            context.Response.AppendTrailer("role", roles);
            return context.Response.WriteAsync("body");
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("rpc", HttpVersion.Version20);

        using var response = await client.GetAsync("/", Cancel);

        Assert.Equal(roles, response.Headers.NonValidated["role"]);
        Assert.Equal(roles, response.TrailingHeaders.NonValidated["role"]);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("1.1")]
    [InlineData("2.0")]
    public async Task SmallPosts_ArriveInOneDataFrameEach_WithoutPingsOrSmallCredit(string version)
    {
        int[] lengths = [1, 2, 1023, 5, 5, 5];
        H2cScript? connection = null;
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("rpc", EndpointProtocol.H2C, H2cScript.Serve(ended: async (service, id, body) =>
        {
            connection = service;
            await service.HeadAsync(id, isLast: false, (":status", "200"));
            await service.BodyAsync(id, Encoding.ASCII.GetString(body), isLast: true);
        }));
        using var client = server.CreateClient("rpc", new(version));

        foreach (var body in lengths.Select(length => new string('x', length)))
        {
            using var response = await client.PostAsync("/", new StringContent(body), Cancel);
            Assert.Equal(body, await response.Content.ReadAsStringAsync(Cancel));
        }

        var frames = connection!.Received.ToLookup(frame => frame.Type);
        Assert.Equal(lengths.Select(length => (length, Http2Frames.EndStream)), frames[Http2Type.Data].Select(frame => (frame.Payload.Length, frame.Flags)));
        Assert.Empty(frames[Http2Type.Ping]);
        Assert.Single(frames[Http2Type.WindowUpdate]);
    }
}
