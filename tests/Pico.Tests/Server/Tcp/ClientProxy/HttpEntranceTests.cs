using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.ClientProxyCaller;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>Connections of the client proxy and of <c>forward</c> that lead to an HTTP endpoint.</summary>
public sealed class HttpEntranceTests : IAsyncDisposable
{
    private const string Forward = "forward";

    private static readonly StreamOpen AcmeNet = new() { EndpointId = "acme-net", Protocol = EndpointProtocol.Tcp };

    private readonly DisposableStack _clients = new();

    public static TheoryData<string> Entrances => [Socks, Connect, Forward];

    public static TheoryData<string, string, bool> Withdrawals =>
    [
        .. from change in EndCauseTests.Changes.Keys select (change, Connect, false),
        .. from change in EndCauseTests.Changes.Keys select (change, Forward, true),
    ];

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Entrances))]
    public async Task Request_WhateverItSaysOfItself_GoesToThatEndpoint_AsThatClient_WithItsHost(string entrance)
    {
        await using var scene = await ClientProxyScene.StartAsync(
            o => (o.Proxy.TrustedProxies, o.Proxy.OpenEndpoints) = (["127.0.0.1"], ["*"]), isRelayed: true);
        await using var acme = await Wiki.StartAsync("acme");
        await using var globex = await Wiki.StartAsync("globex");
        await scene.AddCustomerAsync("acme", "{name: net, access: {networks: [127.0.0.0/8]}}", $"http://{acme.Address}?host=intranet");
        await scene.AddCustomerAsync("globex", "{name: net, public: true}", $"http://{globex.Address}");
        await using var client = new ClientProxyCaller(await OpenAsync(scene, entrance, scene.Token("acme-net")));
        var ofGlobex = scene.Token("globex-net");
        string[] requests =
        [
            "GET / HTTP/1.1\r\nHost: globex-net.test\r\nX-Forwarded-For: 192.0.2.9\r\nForwarded: for=192.0.2.9\r\n",
            $"GET /pico/v1/forward HTTP/1.1\r\nHost: a\r\nx-pico-endpoint: globex-net\r\nx-pico-authorization: Bearer {ofGlobex}\r\n",
            $"GET http://globex-net.test/ HTTP/1.1\r\nHost: globex-net.test\r\n{Basic("globex-net", ofGlobex)}", // Kestrel has the connection from here on
            "GET /pico/v1/forward HTTP/1.1\r\nHost: globex-net.test\r\nX-Forwarded-For: 192.0.2.9\r\nx-pico-endpoint: globex-net\r\n",
        ];

        foreach (var request in requests)
        {
            await client.SendAsync(request + "\r\n");
            Assert.Equal("200", await WaysIn.ReadOutcomeAsync(client));
        }

        Assert.Equal((4, 0), (acme.Requests.Count, globex.Requests.Count));
        Assert.All(acme.Requests, seen => Assert.Matches(
            "(?s)^(?=.*Host: intranet\n)(?=.*X-Forwarded-For: 127.0.0.1\n)(?!.*(192.0.2.9|uthorization))", seen.Head));
        Assert.All(await scene.LinesAsync(4), line => Assert.Matches("\"endpoint\":\"acme-net\".*\"client\":\"127.0.0.1\".*\"subject\":\"ann\"", line));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Connect, "1.1", "http")]
    [InlineData(Socks, "2.0", "http")]
    [InlineData(Forward, "1.1", "h2c")]
    [InlineData(Forward, "2.0", "h2c")]
    public async Task Requests_InEitherVersion_CountAgainstTheLimitsOfEndpointAndToken(string entrance, string version, string scheme)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await using var wiki = await Wiki.StartAsync("wiki", scheme == "h2c" ? HttpProtocols.Http2 : HttpProtocols.Http1);
        await scene.AddCustomerAsync("acme", address: $"{scheme}://{wiki.Address}?max-streams=2");
        using var job = ClientOf(scene.Token("acme-net", "job-1", maxStreams: 1));
        using var other = ClientOf(scene.Token("acme-net", "job-2"));
        using var upload = await other.PostAsync("http://wiki.corp/", new ByteArrayContent(new byte[3_000_000]), Stop);
        Assert.Equal("wiki", await upload.Content.ReadAsStringAsync(Stop));
        await scene.LinesAsync(1);

        using var first = await job.GetAsync("http://wiki.corp/endless", HttpCompletionOption.ResponseHeadersRead, Stop);
        using var overToken = await job.GetAsync("http://wiki.corp/", Stop);
        using var second = await other.GetAsync("http://wiki.corp/endless", HttpCompletionOption.ResponseHeadersRead, Stop);
        using var overEndpoint = await other.GetAsync("http://wiki.corp/", Stop);

        Assert.Equal([200, 429, 200, 429], new[] { first, overToken, second, overEndpoint }.Select(response => (int)response.StatusCode));

        HttpClient ClientOf(string token) => new(new SocketsHttpHandler { UseProxy = false, ConnectCallback = async (_, _) => await OpenAsync(scene, entrance, token) })
        {
            DefaultRequestVersion = new(version),
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
    }

    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Withdrawals))]
    public async Task Withdrawal_EndsABusyConnection_AndAnIdleOne(string change, string entrance, bool isRelayed)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.KeepAliveTimeout = TimeSpan.FromHours(1), isRelayed);
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", address: $"http://{wiki.Address}");
        var token = scene.Token("acme-net", "ann", cutOff: true);
        await using var busy = new ClientProxyCaller(await OpenAsync(scene, entrance, token));
        await using var idle = new ClientProxyCaller(await OpenAsync(scene, entrance, token));
        foreach (var (client, path) in new[] { (busy, "/endless"), (idle, "/") })
        {
            await client.SendAsync($"GET {path} HTTP/1.1\r\nHost: wiki.corp\r\n\r\n");
            Assert.Equal((Open, "wiki"), (await client.ReadStatusAsync(), await client.ReadAsync(4)));
        }

        EndCauseTests.Changes[change].Make(scene);

        await Assert.ThrowsAnyAsync<IOException>(() => busy.ReadAsync(1));
        await Assert.ThrowsAnyAsync<IOException>(() => idle.ReadAsync(1));
        await Eventually.TrueAsync(async () => (await scene.LinesAsync(2)).Any(line => line.Contains("/endless", StringComparison.Ordinal)));
        var line = (await scene.LinesAsync(2)).Single(line => line.Contains("/endless", StringComparison.Ordinal));
        Assert.Contains($"\"error\":\"{EndCauseTests.Changes[change].Code}\"", line, StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(null)]
    [InlineData("acme-*")]
    public async Task Forward_WithoutATokenThatNamesItInFull_ReachesNoHttpEndpoint(string? permits)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.OpenEndpoints = ["*"]);
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", "{name: net, public: true}", $"http://{wiki.Address}");

        var refusal = await Assert.ThrowsAsync<StreamException>(() => OpenAsync(scene, Forward, permits is null ? null : scene.Token(permits)));

        Assert.Contains("requires a token that lists its exact ID", refusal.Message, StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Socks, "2")]
    [InlineData(Connect, "403")]
    public async Task Client_FromAnotherNetwork_IsRefusedAtTheClientProxy(string protocol, string refusal)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme", "{name: net, access: {networks: [192.0.2.0/24]}}", $"http://{scene.Service}");

        Assert.Equal(refusal, await scene.AskAsync(protocol, "acme-net", scene.Token("acme-net")));
    }

    [Fact(Timeout = 120_000)]
    public async Task ForwardClient_ThatHalfClosesWithItsRequest_GetsItsAnswerAndTheEnd()
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", address: $"http://{wiki.Address}");
        await using var forward = await TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: scene.Token("acme-net"));
        var stream = await forward.Tunnel.OpenAsync(AcmeNet, Stop);
        await using var client = new ClientProxyCaller(stream.AsStream());

        await client.SendAsync("GET / HTTP/1.1\r\nHost: wiki.corp\r\n\r\n");
        stream.CompleteOutput();

        Assert.EndsWith("\r\n\r\nwiki", await client.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Connect)]
    [InlineData(Forward)]
    public async Task Node_ThatDrains_ClosesAnIdleConnection_AndHasFinishedEverything(string entrance)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.GracePeriod = TimeSpan.FromMinutes(5), isRelayed: true);
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", address: $"http://{wiki.Address}");
        await using var client = new ClientProxyCaller(await OpenAsync(scene, entrance, scene.Token("acme-net")));
        await client.SendAsync("GET / HTTP/1.1\r\nHost: wiki.corp\r\n\r\n");
        Assert.Equal("200", await WaysIn.ReadOutcomeAsync(client));

        var stopping = scene.Server.Server.StopAsync(Stop);

        Assert.EndsWith("wiki", await client.ReadToEndAsync(), StringComparison.Ordinal);
        await stopping; // a pool does not close its side
        await scene.Log.WaitForAsync("all work finished", ClientProxyScene.Patience);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Connect)]
    [InlineData(Forward)]
    public async Task Connection_WhoseTokenIsAboutToExpire_IsClosedBeforeARequestCanBeRefused(string entrance)
    {
        await using var scene = await ClientProxyScene.StartAsync(
            o => (o.Proxy.Auth.ClockSkew, o.Proxy.KeepAliveTimeout) = (TimeSpan.Zero, TimeSpan.FromHours(1)));
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", address: $"http://{wiki.Address}");
        await using var client = new ClientProxyCaller(await OpenAsync(scene, entrance, scene.Token("acme-net", seconds: 60)));
        await client.SendAsync("GET / HTTP/1.1\r\nHost: wiki.corp\r\n\r\n");
        Assert.Equal("200", await WaysIn.ReadOutcomeAsync(client));

        scene.Date.Advance(TimeSpan.FromSeconds(57));

        Assert.EndsWith("wiki", await client.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Connect, "http", "{name: net}")]
    [InlineData(Socks, "h2c", "{name: net}")]
    [InlineData(Forward, "http", "{name: net, public: true}")]
    public async Task FirstRequest_AfterTheTokensExpiry_IsRefused_EvenByAnOpenEndpoint(string entrance, string scheme, string entry)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.OpenEndpoints = ["*"]);
        await using var wiki = await Wiki.StartAsync("wiki", scheme == "h2c" ? HttpProtocols.Http2 : HttpProtocols.Http1);
        await scene.AddCustomerAsync("acme", entry, $"{scheme}://{wiki.Address}");
        await using var client = new ClientProxyCaller(await OpenAsync(scene, entrance, scene.Token("acme-net")));

        scene.Date.Advance(TimeSpan.FromHours(2));
        await client.SendAsync("GET / HTTP/1.1\r\nHost: wiki.corp\r\n\r\n");

        Assert.Equal("401 token_expired", await WaysIn.ReadOutcomeAsync(client));
        Assert.Empty(wiki.Requests);
        Assert.Matches("^(?=.*\"endpoint\":\"acme-net\")(?=.*\"subject\":\"ann\")(?=.*token_expired)", (await scene.LinesAsync(1))[0]);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Connect)]
    [InlineData(Forward)]
    public async Task Http2Client_ThatIgnoresGoAway_IsRefusedAfterTheExpiry_AndItsRunningRequestFinishes(string entrance)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", address: $"http://{wiki.Address}");
        using var client = await Http2Client.BeginAsync(await OpenAsync(scene, entrance, scene.Token("acme-net")));
        (string, string)[] head = [(":method", "POST"), (":scheme", "http"), (":authority", "wiki.corp"), (":path", "/")];
        await client.SendHeadAsync(1, head, endStream: false);
        await client.SendAsync(Http2Type.Data, 0, 1, "a"u8);
        await Eventually.TrueAsync(() => !wiki.Requests.IsEmpty);

        scene.Date.Advance(TimeSpan.FromHours(2));
        Assert.Equal("goaway 0", await client.OutcomeAsync(1));
        await client.SendHeadAsync(3, head, endStream: true);
        Assert.Equal("401", await client.OutcomeAsync(3));
        await client.SendAsync(Http2Type.Data, Http2Frames.EndStream, 1, "b"u8);

        Assert.Equal("200", await client.OutcomeAsync(1));
        Assert.Single(wiki.Requests);
    }

    [Fact(Timeout = 120_000)]
    public async Task ForwardClient_HasNoMoreStreamsThanAClientMayHaveConnections()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.Limits.ConnectionsPerClient = 2);
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", address: $"http://{wiki.Address}");
        await using var forward = await TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: scene.Token("acme-net"));

        foreach (var outcome in new[] { "200", "429" })
        {
            var client = new ClientProxyCaller((await forward.Tunnel.OpenAsync(AcmeNet, Stop)).AsStream());
            _clients.Add(client);
            await client.SendAsync("GET / HTTP/1.1\r\nHost: wiki.corp\r\n\r\n");
            Assert.StartsWith(outcome, await WaysIn.ReadOutcomeAsync(client), StringComparison.Ordinal);
        }
    }

    public ValueTask DisposeAsync() => _clients.DisposeAsync();

    private async Task<Stream> OpenAsync(ClientProxyScene scene, string entrance, string? token)
    {
        if (entrance == Forward)
        {
            var forward = await TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: token);
            _clients.Add(forward);
            return (await forward.Tunnel.OpenAsync(AcmeNet, Stop)).AsStream();
        }

        var caller = await scene.DialAsync();
        Assert.Equal(Open, await caller.AskAsync(entrance, "acme-net", token!, "wiki.corp:80"));
        return caller.Stream;
    }
}
