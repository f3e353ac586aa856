using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Core.Endpoints;
using Pico.Model.Customers;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.ClientProxyCaller;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>The access log tells a decision of Pico's from a client that has left.</summary>
public sealed class EndCauseTests
{
    private const string Forward = "forward", Lean = "HTTP/1.1", General = "HTTP/2", Grpc = "HTTP/2 to HTTP/2";

    /// <summary>The rows of "What ends access", and what ends a client's token.</summary>
    internal static readonly Dictionary<string, (string Code, Action<ClientProxyScene> Make)> Changes = new()
    {
        ["record deleted"] = ("access_withdrawn", s => s.Customers.Change("acme", _ => null)),
        ["suspended"] = ("customer_suspended", s => s.Customers.Change("acme", r => r with { IsSuspended = true })),
        ["secret removed"] = ("access_withdrawn", s => s.Customers.Change("acme", r => r with { Credentials = [new(new string('a', 64))] })),
        ["entry removed"] = ("access_withdrawn", s => s.Customers.Change("acme", r => r with { Endpoints = [] })),
        ["narrower"] = ("access_withdrawn", s => ChangeEntry(s, e => e with { Policy = e.Policy with { Access = OtherNetwork } })),
        ["revoked"] = ("token_revoked", s => s.Options.Proxy.Auth.RevokedFeed.Set("ann")),
        ["cut off"] = ("token_cut_off", s => s.Date.Advance(TimeSpan.FromHours(2))),
    };

    public static TheoryData<string, string, bool> Cases =>
    [
        .. from change in Changes.Keys from isRelayed in new[] { false, true } select (change, Connect, isRelayed),
        .. from way in new[] { Forward, Lean, General, Grpc } from change in new[] { "secret removed", "revoked" } select (change, way, change != "revoked"),
    ];

    private static AccessRule OtherNetwork => new() { Networks = [System.Net.IPNetwork.Parse("192.0.2.0/24")] };

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Cases))]
    public async Task Change_ThatEndsAccess_IsTheErrorOfTheConnectionsLine(string change, string way, bool isRelayed)
    {
        await using var scene = await ClientProxyScene.StartAsync(isRelayed: isRelayed);
        await using var web = await StartEndlessServiceAsync(way);
        await scene.AddCustomerAsync("acme", address: AddressFor(way, scene, web.Port));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await using var session = await OpenAsync(scene, way, scene.Token("acme-net", "ann", cutOff: true), http);

        Changes[change].Make(scene);

        Assert.Equal($"acme-net ann {Changes[change].Code}", Describe(Assert.Single(await scene.LinesAsync(1))));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Entry_ThatLosesPublic_EndsAStrangersResponse_AndHisNextRequestIsLoggedAsPrivate(bool isRelayed)
    {
        await using var scene = await ClientProxyScene.StartAsync(isRelayed: isRelayed);
        await using var web = await StartEndlessServiceAsync(Lean);
        await scene.AddCustomerAsync("acme", "{name: net, public: true}", AddressFor(Lean, scene, web.Port));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await using var session = await OpenAsync(scene, Lean, scene.Token("acme-*"), http);

        ChangeEntry(scene, entry => entry with { IsPublic = false });

        Assert.Equal("acme-net ann access_withdrawn", Describe(Assert.Single(await scene.LinesAsync(1))));
        if (isRelayed)
            return; // the gossip may not have brought the privacy yet
        await Assert.ThrowsAsync<HttpRequestException>(() => OpenAsync(scene, Lean, scene.Token("acme-*"), http));
        Assert.Equal("acme-net ann endpoint_private", Describe((await scene.LinesAsync(2))[1]));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Connect)]
    [InlineData(Lean)]
    public async Task Client_ThatResets_IsStillLoggedAsGone(string way)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await using var web = await StartEndlessServiceAsync(way);
        await scene.AddCustomerAsync("acme", address: AddressFor(way, scene, web.Port));
        await using var client = await scene.DialAsync();
        var token = scene.Token("acme-net");
        await client.SendAsync(way == Lean ? $"GET / HTTP/1.1\r\nHost: acme-net.test\r\nAuthorization: Bearer {token}\r\n\r\n" : Head("acme-net", token, scene.Service));
        Assert.Equal(Open, await client.ReadStatusAsync());

        ((System.Net.Sockets.NetworkStream)client.Stream).Socket.Close(timeout: 0);

        Assert.Equal("acme-net ann client_gone", Describe(Assert.Single(await scene.LinesAsync(1))));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Connect)]
    [InlineData(Lean)]
    [InlineData(General)]
    public async Task Node_ThatStopsBeforeItsSessionsEnd_IsTheCauseInTheirLines(string way)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.GracePeriod = TimeSpan.Zero);
        await using var web = await StartEndlessServiceAsync(way);
        await scene.AddCustomerAsync("acme", address: AddressFor(way, scene, web.Port));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await using var session = await OpenAsync(scene, way, scene.Token("acme-net"), http);

        await scene.Server.Server.StopAsync(Stop);

        Assert.Equal("acme-net ann node_stopped", Describe(Assert.Single(await scene.LinesAsync(1))));
    }

    [Fact(Timeout = 120_000)]
    public async Task Refusal_AfterAnAcceptedLogin_HasTheEndpointAndItsTrueCause()
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme");
        await using var kept = await scene.DialAsync();
        Assert.True(await kept.LogInAsync("acme-net", scene.Token("acme-net", "bob")));
        Changes["suspended"].Make(scene);
        scene.Options.Proxy.Auth.RevokedFeed.Set("bob");
        await scene.Server.StatusAsync(status => status.Tunnels.Count == 0);

        Assert.Equal("503", await scene.AskAsync(Connect, "ACME-net", scene.Token("acme-net")));
        await scene.LinesAsync(1);
        Assert.Equal("503", await scene.AskAsync(Connect, "globex-net", scene.Token("globex-net")));
        await scene.LinesAsync(2);
        Assert.Equal("2", await kept.RequestAsync(scene.Service));
        await kept.DisposeAsync();

        Assert.Equal(
            ["acme-net ann customer_suspended", "globex-net ann no_available_upstreams", "acme-net bob token_revoked"],
            (await scene.LinesAsync(3)).Select(Describe));
        await scene.Log.WaitForAsync("The customer that owns endpoint 'ACME-net' is suspended", ClientProxyScene.Patience);
    }

    private static void ChangeEntry(ClientProxyScene scene, Func<CustomerEndpoint, CustomerEndpoint> change) =>
        scene.Customers.Change("acme", record => record with { Endpoints = [change(record.Endpoints[0])] });

    private static string AddressFor(string way, ClientProxyScene scene, int web) =>
        way is Connect or Forward ? $"tcp://{scene.Service}" : $"{(way == Grpc ? "h2c" : "http")}://127.0.0.1:{web}";

    private static Task<Fixtures.Proxy.TestService> StartEndlessServiceAsync(string way) =>
        Fixtures.Proxy.TestService.StartAsync(way == Grpc ? HttpProtocols.Http2 : HttpProtocols.Http1, async context =>
        {
            await context.Response.WriteAsync("hello");
            await Task.Delay(Timeout.InfiniteTimeSpan, PacedClock.Shared, context.RequestAborted);
        });

    private static async Task<IAsyncDisposable> OpenAsync(ClientProxyScene scene, string way, string token, HttpClient http)
    {
        if (way == Connect)
            return await scene.OpenAsync(Connect, "acme-net", token);
        if (way == Forward)
        {
            var client = await TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: token);
            var stream = await client.Tunnel.OpenAsync(new StreamOpen { EndpointId = "acme-net", Protocol = EndpointProtocol.Tcp }, Stop);
            await stream.AsStream().ExpectAsync("hello");
            return client;
        }

        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{scene.Server.Server.ProxyAddress}/")
        {
            Headers = { Host = "acme-net.test", Authorization = new("Bearer", token) },
            Version = way == Lean ? new(1, 1) : new(2, 0),
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Stop);
        var body = await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync(Stop);
        await body.ExpectAsync("hello");
        return body;
    }

    private static string Describe(string line) =>
        string.Join(' ', new[] { "endpoint", "subject", "error" }.Select(name => JsonElement.Parse(line).TryGetProperty(name, out var value) ? $"{value}" : "-"));
}
