using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.HttpOverrides;
using Pico.AspNetCore;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.AspNetCore;

/// <summary>The application knows who calls, and decides what the tunnel reaches.</summary>
public sealed class CallerTests(SharedServer shared)
{
    private static readonly string[] TrustsLoopback = ["--proxy.trusted-proxies", "127.0.0.0/8"];

    [Theory]
    [InlineData(PicoProtocol.Http)]
    [InlineData(PicoProtocol.H2C)]
    public async Task TwoClients_OnOneKeptStream_AreNeverTakenForEachOther(PicoProtocol protocol)
    {
        var server = await shared.StartedAsync(TrustsLoopback);
        await using var app = await TunneledApp.ConnectAsync(server, MapCaller, o => o.Protocol = protocol);
        using var ann = app.Through(server, from: "127.0.0.2");
        using var bob = app.Through(server, from: "127.0.0.3");
        ann.DefaultRequestHeaders.Add("X-Forwarded-Proto", "https, http");
        ann.DefaultRequestHeaders.Host = "ann.example.com";
        bob.DefaultRequestHeaders.Add("X-Forwarded-Host", "passed-on.example.com"); // only the application's ForwardedHeadersOptions may apply it

        // The node may keep a stream only after the client has its answer, so the next client does not always get the same one.
        await Eventually.TrueAsync("one stream has served both", TunneledApp.Patience, async _ =>
            await AskAsync(ann, "tunnel 127.0.0.2 https://ann.example.com") == await AskAsync(bob, $"tunnel 127.0.0.3 http://{server.Proxy.Authority}"));
    }

    [Fact]
    public async Task Client_ThatSendsTheNodesFields_IsNotBelieved_OnThePortOrOnTheTunnel()
    {
        var server = await shared.StartedAsync();
        await using var app = await TunneledApp.ConnectAsync(server, MapCaller);
        using var port = app.Directly();
        using var tunnel = app.Through(server, from: "127.0.0.2");
        foreach (var headers in new[] { port.DefaultRequestHeaders, tunnel.DefaultRequestHeaders })
        {
            headers.Add("X-Forwarded-For", "203.0.113.7");
            headers.Add("X-Forwarded-Proto", "https");
            headers.Add("X-Forwarded-Host", "forged.example.com");
            headers.Add("Forwarded", "for=203.0.113.7;proto=https");
        }

        await AskAsync(port, $"port 127.0.0.1 http://{port.BaseAddress!.Authority}");
        await AskAsync(tunnel, $"tunnel 127.0.0.2 http://{server.Proxy.Authority}");
    }

    [Theory]
    [InlineData("127.0.0.2", "X-Forwarded-For", "198.51.100.1, 203.0.113.7", "203.0.113.7 http")]
    [InlineData("127.0.0.3", "X-Forwarded-For", "203.0.113.7", "127.0.0.3 http")]
    [InlineData("127.0.0.3", "Forwarded", "for=203.0.113.7;proto=https", "127.0.0.3 https")]
    public async Task Balancer_ThatTheNodeTrusts_NamesTheClientOnlyIfTheApplicationKnowsIt(string balancer, string field, string value, string expected)
    {
        var server = await shared.StartedAsync(TrustsLoopback);
        await using var app = await TunneledApp.ConnectAsync(server, web =>
        {
            var options = new ForwardedHeadersOptions { ForwardedHeaders = ForwardedHeaders.XForwardedFor, KnownProxies = { IPAddress.Parse("127.0.0.2") } };
            options.KnownIPNetworks.Clear();
            web.UseForwardedHeaders(options);
            MapCaller(web);
        });
        using var client = app.Through(server, from: balancer);
        client.DefaultRequestHeaders.Add(field, value);

        await AskAsync(client, $"tunnel {expected}://{server.Proxy.Authority}");
    }

    [Fact]
    public async Task Routes_ThatRequireOrRefuseTheTunnel_ExistOnlyOnTheirWay()
    {
        var server = await shared.StartedAsync();
        await using var app = await TunneledApp.ConnectAsync(server, web =>
        {
            var admin = web.MapGroup("/admin").RefusePico();
            admin.MapGet("/users", () => "users");
            admin.MapGet("/reopened", () => "reopened").RequirePico();
            admin.MapPost("/reset", () => "reset");
            web.MapGet("/remote", [RequirePico] () => "remote");
            web.MapGet("/other", () => "other").RequirePico("another-endpoint");
            web.MapGet("/both", () => "for the tunnel").RequirePico();
            web.MapGet("/both", [RefusePico] () => "for the port");
        });
        using var tunnel = app.Through(server);
        using var port = app.Directly();
        string[] paths = ["/admin/users", "/admin/reopened", "/admin/reset", "/remote", "/other", "/both"];

        Assert.Equal(["404", "404", "404", "remote", "404", "for the tunnel"], await Task.WhenAll(paths.Select(path => ReadAsync(tunnel, path))));
        Assert.Equal(["users", "404", "405", "404", "404", "for the port"], await Task.WhenAll(paths.Select(path => ReadAsync(port, path))));
    }

    [Fact]
    public async Task PathPrefixes_KeepTheTunnelFromEveryOtherPath_HoweverItIsSpelt()
    {
        var server = await shared.StartedAsync();
        await using var app = await TunneledApp.ConnectAsync(
            server, web => web.Run(context => context.Response.WriteAsync("reached")), o => o.PathPrefixes.Add("/api/"));
        using var tunnel = app.Through(server);
        using var port = app.Directly();

        foreach (var path in (string[])["/api", "/API/orders", "/admin/../api/x", "/api/a%2Fb"])
            Assert.Equal((path, "reached"), (path, await ReadAsync(tunnel, path)));
        foreach (var path in (string[])["/", "/admin", "/apis", "//api", "/api/../admin", "/api/%2e%2e/admin", "/api/..%2fadmin", "/api/..%5cadmin"])
            Assert.Equal((path, "404"), (path, await ReadAsync(tunnel, path)));
        Assert.Equal("reached", await ReadAsync(port, "/admin"));
    }

    private static void MapCaller(WebApplication app) => app.Run(context =>
    {
        context.Response.Headers["connection-id"] = context.Connection.Id;
        var way = context.IsFromPico() ? "tunnel" : "port";
        return context.Response.WriteAsync($"{way} {context.Connection.RemoteIpAddress} {context.Request.Scheme}://{context.Request.Host}");
    });

    /// <summary>Checks whom the application sees, and gives the ID of its connection.</summary>
    private static async Task<string> AskAsync(HttpClient client, string expected)
    {
        using var response = await client.GetAsync("/");
        Assert.Equal(expected, await response.Content.ReadAsStringAsync());
        return response.Headers.GetValues("connection-id").Single();
    }

    /// <summary>Sends the path as it is written. Gives the body, or the status of a failure.</summary>
    private static async Task<string> ReadAsync(HttpClient client, string path)
    {
        var raw = new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true };
        using var response = await client.GetAsync(new Uri($"http://{client.BaseAddress!.Authority}{path}", raw));
        return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync() : $"{(int)response.StatusCode}";
    }
}
