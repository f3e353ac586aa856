using System.Net;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Proxy.WaysIn;

namespace Pico.Tests.Server.Proxy;

/// <summary>A cache must learn which of Pico's headers a response depends on. Here, <c>|</c> separates the lines of <c>Vary</c>.</summary>
public sealed class VaryTests
{
    private const string Get = "GET / HTTP/1.1\r\nHost: orders.test\r\n";
    private const string Endpoint = "x-pico-endpoint: orders\r\n";

    private static readonly (string? OfService, string ForClient)[] Merges =
    [
        (null, "x-pico-endpoint"),
        ("", "x-pico-endpoint"),
        ("Accept-Encoding", "Accept-Encoding, x-pico-endpoint"),
        ("Origin|Accept, Cookie", "Origin|Accept, Cookie, x-pico-endpoint"),
        ("X-Pico-Endpoint, Origin|Accept", "X-Pico-Endpoint, Origin|Accept"),
        ("x-pico-endpoints", "x-pico-endpoints, x-pico-endpoint"),
        ("*", "*"),
        ("*|Origin", "*|Origin"),
    ];

    [Theory(Timeout = 120_000)]
    [InlineData(Fresh)]
    [InlineData(HandedOver)]
    public async Task Response_NamesOnlyTheHeadersThatHaveChosenOrAdmitted(string way)
    {
        await using var ways = await StartAsync(hasAuth: true);
        await using var client = await ways.ConnectAsync(way);
        var bearer = $"Authorization: Bearer {TokenMint.Create("ES256", PacedClock.Shared.GetUtcNow())}\r\n";

        // The first token is yet to be verified, and no request may inherit from the one before.
        Assert.Equal("x-pico-endpoint", await AskAsync(client, Get + Endpoint + bearer));
        Assert.Equal("x-pico-endpoint, x-pico-authorization", await AskAsync(client, Get + Endpoint + AnyToken));
        Assert.Equal("x-pico-authorization", await AskAsync(client, Get + AnyToken + "Authorization: Basic YTpi\r\n"));
        Assert.Equal("", await AskAsync(client, Get + bearer));
        ways.Response = Answer(200, "x-pico-authorization");
        Assert.Equal("x-pico-authorization, x-pico-endpoint", await AskAsync(client, Get + Endpoint + AnyToken));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Fresh, "x-pico-authorization: Bearer unused\r\n")]
    [InlineData(HandedOver, "x-pico-authorization: Bearer unused\r\n")]
    [InlineData(OwnPort, Endpoint)]
    public async Task Header_ThatDecidesNothing_ChangesNoByte(string way, string header)
    {
        await using var ways = await StartAsync(hasAuth: false);
        await using var client = await ways.ConnectAsync(way);
        ways.Response = Answer(200, "Origin|Accept");

        Assert.Equal("Origin|Accept", await AskAsync(client, Get + header));
        Assert.True(way == HandedOver || client.Heard == ways.Response, client.Heard);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Fresh)]
    [InlineData(HandedOver)]
    public async Task ServicesVary_IsKept_In200And304(string way)
    {
        await using var ways = await StartAsync(hasAuth: false);
        await using var client = await ways.ConnectAsync(way);

        foreach (var (ofService, forClient) in Merges)
        {
            foreach (var status in (int[])[200, 304])
            {
                ways.Response = Answer(status, ofService);
                Assert.Equal(Expect(status, ofService, forClient), await AskAsync(client, Get + Endpoint));
            }
        }

        ways.Response = "HTTP/1.1 200 OK\r\nConnection: vary\r\nVary: *\r\nContent-Length: 0\r\n\r\n";
        Assert.Equal("x-pico-endpoint", await AskAsync(client, Get + Endpoint));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(EndpointProtocol.Http, "2.0")]
    [InlineData(EndpointProtocol.H2C, "2.0")]
    [InlineData(EndpointProtocol.H2C, "1.1")]
    public async Task ServicesVary_WithHttp2_IsKept_In200And304(EndpointProtocol protocol, string version)
    {
        await using var service = await Fixtures.Proxy.TestService.StartAsync(protocol == EndpointProtocol.H2C ? HttpProtocols.Http2 : HttpProtocols.Http1, context =>
        {
            context.Response.StatusCode = int.Parse(context.Request.Query["status"]!);
            context.Response.Headers.Vary = Merges[int.Parse(context.Request.Query["row"]!)].OfService?.Split('|');
            return Task.CompletedTask;
        });
        await using var server = await ProxyTestServer.StartAsync();
        await server.AddAsync("orders", protocol, ProxyTestServer.To(service.Port));
        using var client = server.CreateClient("orders", Version.Parse(version));
        client.DefaultRequestHeaders.Add("x-pico-endpoint", "orders");

        foreach (var (row, merge) in Merges.Index())
        {
            foreach (var status in (HttpStatusCode[])[HttpStatusCode.OK, HttpStatusCode.NotModified])
            {
                using var response = await client.GetAsync($"/?row={row}&status={status:D}", TestContext.Current.CancellationToken);
                var lines = response.Headers.NonValidated.TryGetValues("Vary", out var sent) ? string.Join('|', sent) : "";
                Assert.Equal((status, Expect((int)status, merge.OfService, merge.ForClient)), (response.StatusCode, lines));
            }
        }
    }

    // nginx sends Vary with a 200, but not with its 304. A line of Pico's own would replace the stored one.
    private static string Expect(int status, string? ofService, string forClient) => status == 304 && ofService is null ? "" : forClient;

    private static string Answer(int status, string? vary) =>
        $"HTTP/1.1 {status} -\r\n{string.Concat(vary?.Split('|').Select(line => $"Vary: {line}\r\n") ?? [])}Content-Length: 0\r\n\r\n";

    private static async Task<string> AskAsync(ClientProxyCaller client, string head)
    {
        var before = client.Heard.Length;
        await client.SendAsync($"{head}\r\n");
        Assert.Matches("^(200|304)$", await ReadOutcomeAsync(client));
        var lines = client.Heard[before..].Split("\r\n").Where(line => line.StartsWith("Vary: ", StringComparison.Ordinal));
        return string.Join('|', lines.Select(line => line["Vary: ".Length..]));
    }
}
