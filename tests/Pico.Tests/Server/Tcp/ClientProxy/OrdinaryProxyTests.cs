using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Proxy;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using static Pico.Tests.Fixtures.Server.ClientProxyCaller;
using static Pico.Tests.Fixtures.Server.PortClients;
using TestService = Pico.Tests.Fixtures.Server.TestService;
using WebService = Pico.Tests.Fixtures.Proxy.TestService;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>To its clients, and to the services behind it, the client proxy is an HTTP proxy like any other.</summary>
public sealed class OrdinaryProxyTests : IDisposable
{
    private const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

    private readonly TcpListener _service = new(IPAddress.Loopback, 0);

    public OrdinaryProxyTests() => _service.Start();

    [Theory(Timeout = 120_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Client_WithTheServicesOwnAuthorization_IsAskedForItsLogin_AndTheServiceGetsThatHeader(bool isJwt)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", address: $"tcp://{wiki.Address}");
        var key = isJwt ? new Accounts("of-the-customer").Token(scene.Date.GetUtcNow(), "api", "wiki", "job") : "key-of-the-api";
        using var client = ClientOf(scene);
        client.DefaultRequestHeaders.Authorization = new("Bearer", key);

        // The second request finds a connection that Kestrel has.
        for (var i = 0; i < 2; i++)
            Assert.Equal("wiki", await client.GetStringAsync("http://wiki.corp/", Stop));

        Assert.All(wiki.Requests, seen => Assert.Contains($"Authorization: Bearer {key}\n", seen.Head, StringComparison.Ordinal));
    }

    [Fact(Timeout = 120_000)]
    public async Task WindowsLogin_OfDotNet_Begins_OnTheConnectionThatAskedForIt()
    {
        AppContext.SetSwitch("System.Net.Security.UseManagedNtlm", true);
        await using var scene = await ClientProxyScene.StartAsync();
        var seen = new ConcurrentQueue<string>();
        await using var iis = await WebService.StartAsync(HttpProtocols.Http1, context =>
        {
            seen.Enqueue(context.Connection.Id);
            if (!context.Request.Headers.Authorization.ToString().StartsWith("NTLM ", StringComparison.Ordinal))
                (context.Response.StatusCode, context.Response.Headers.WWWAuthenticate) = (StatusCodes.Status401Unauthorized, "NTLM");
            return Task.CompletedTask;
        });
        await scene.AddCustomerAsync("acme", address: $"tcp://127.0.0.1:{iis.Port}");
        using var client = ClientOf(scene, new NetworkCredential("ann", "secret", "CORP"));
        client.DefaultRequestHeaders.Host = "wiki.corp"; // else .NET looks the name up, to find the service's principal

        using var response = await client.GetAsync("http://wiki.corp/", Stop);

        Assert.Equal((HttpStatusCode.OK, 2, 1), (response.StatusCode, seen.Count, seen.Distinct().Count()));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(0, "502")]
    [InlineData(1, "closed")]
    public async Task Post_ThatItsServiceTakesAndDoesNotAnswer_ArrivesOnce_AndAReusedConnectionCloses(int answered, string outcome)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme", address: $"proxy://?allow={_service.LocalEndpoint}");
        await using var client = await scene.DialAsync();
        await client.SendAsync(Post(scene));
        await using var service = await AcceptAsync();
        for (var i = 0; i < answered; i++)
        {
            await ReadHeadAsync(service);
            await service.SendAsync(Ok);
            Assert.Equal("200", await WaysIn.ReadOutcomeAsync(client));
            await client.SendAsync(Post(scene));
        }

        await ReadHeadAsync(service);
        await service.DisposeAsync();

        Assert.Equal(outcome, answered == 0 ? await client.ReadStatusAsync() : await client.Stream.ReadAsync(new byte[1], Stop) == 0 ? "closed" : "answered");
        Assert.False(_service.Pending());
    }

    [Theory(Timeout = 120_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Post_ThatTheAgentHasNotDelivered_IsSentOnANewStream(bool isRelayed)
    {
        await using var scene = await ClientProxyScene.StartAsync(isRelayed: isRelayed);
        var secret = scene.Customers.Add("acme", "{name: net}");
        await using var agent = await TestAgent.ConnectAsync(scene.TunnelNode, serve: AnswerOnceAsync, token: secret);
        var registration = new Registration { Id = 1, EndpointId = "acme-net", Protocol = EndpointProtocol.Tcp, Reach = EndpointReach.OneService };
        Assert.Null(await agent.Tunnel.RegisterAsync(registration, Stop));
        await scene.Server.StatusAsync(status => status.Endpoints.Count > 0);
        await using var client = await scene.DialAsync();

        for (var i = 0; i < 2; i++)
        {
            await client.SendAsync(Post(scene));
            Assert.Equal("200", await WaysIn.ReadOutcomeAsync(client));
            Assert.True((await agent.Handler.Opened.Reader.ReadAsync(Stop)).Open.CarriesRequests);
        }

        static async Task AnswerOnceAsync(TunnelStream stream)
        {
            var first = await TestService.ReadHeadAsync(stream) + "\r\n\r\n";
            await stream.WriteAsync(Encoding.ASCII.GetBytes(Ok));
            await TestService.ReadHeadAsync(stream);
            stream.TellDelivered(first.Length);
            stream.CompleteOutput();
        }
    }

    [Theory(Timeout = 120_000)]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("Connection: close\r\n", false)]
    public async Task Request_ThatHasSucceeded_EndsWithAFinAtTheService_AndNoBreakInTheCustomersLog(string field, bool isRelayed)
    {
        await using var scene = await ClientProxyScene.StartAsync(isRelayed: isRelayed);
        await scene.AddCustomerAsync("acme", address: $"proxy://?allow={_service.LocalEndpoint}");
        await using var client = await scene.DialAsync();
        await client.SendAsync(Post(scene));
        await using var service = await AcceptAsync();
        await ReadHeadAsync(service);
        await service.SendAsync($"HTTP/1.1 200 OK\r\n{field}Content-Length: 0\r\n\r\n");
        Assert.Equal("200", await WaysIn.ReadOutcomeAsync(client));

        await client.DisposeAsync();

        Assert.Equal(0, await service.Stream.ReadAsync(new byte[1], Stop));
        await service.DisposeAsync();
        Assert.Contains("\"result\":\"closed\"", Assert.Single(await scene.LinesAsync(1, "acme")), StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("tcp", false)]
    [InlineData("http", true)]
    public async Task WebSocket_WithAWsUrl_IsOpened_AlsoAfterOtherRequests_WhoseBodiesStayAsTheyAre(string scheme, bool isReused)
    {
        const string Body = "GET ws://wiki.corp/ HTTP/1.1\r\n\r\n";
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme", address: $"{scheme}://{_service.LocalEndpoint}");
        await using var client = await scene.DialAsync();
        var login = Basic("acme-net", scene.Token("acme-net"));
        const string Upgrade = "GET ws://wiki.corp/chat HTTP/1.1\r\nHost: wiki.corp\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n";
        if (isReused)
        {
            await client.SendAsync($"POST http://wiki.corp/ HTTP/1.1\r\nHost: wiki.corp\r\n{login}Content-Length: {Body.Length}\r\n\r\n");
            await using var first = await AcceptAsync();
            await ReadHeadAsync(first);
            await client.SendAsync(Body);
            Assert.Equal(Body, await first.ReadAsync(Body.Length));
            await first.SendAsync(Ok);
            Assert.Equal("200", await WaysIn.ReadOutcomeAsync(client));
        }

        await client.SendAsync($"{Upgrade}{login}\r\n");
        await using var service = await AcceptAsync();

        Assert.StartsWith("GET /chat HTTP/1.1\r\nHost: wiki.corp\r\n", await ReadHeadAsync(service), StringComparison.Ordinal);
        await service.SendAsync("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
        Assert.Equal("101", await client.ReadStatusAsync());
        await client.SendAsync(Body);
        Assert.Equal(Body, await service.ReadAsync(Body.Length));
    }

    [Fact(Timeout = 120_000)]
    public async Task WsUrl_WithoutALogin_IsAskedForOne_AndWssIsToldToConnect()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.OpenEndpoints = ["*"]);
        await using var wiki = await Wiki.StartAsync("wiki");
        await scene.AddCustomerAsync("acme", "{name: net, public: true}", $"http://{wiki.Address}");
        await using var plain = await scene.DialAsync();
        await using var secure = await scene.DialAsync();

        await plain.SendAsync("GET ws://acme-net.test/ HTTP/1.1\r\nHost: acme-net.test\r\n\r\n");
        await secure.SendAsync($"GET wss://wiki.corp/ HTTP/1.1\r\nHost: wiki.corp\r\n{Basic("acme-net", scene.Token("acme-net"))}\r\n");

        Assert.Equal(("407 unauthorized", "400 bad_request"), (await WaysIn.ReadOutcomeAsync(plain), await WaysIn.ReadOutcomeAsync(secure)));
        Assert.Contains("make the client send CONNECT", secure.Heard, StringComparison.Ordinal);
        Assert.Empty(wiki.Requests);
    }

    [Theory(Timeout = 120_000)]
    [InlineData("plain", "https", "https://wiki.corp/a/?b", "http://wiki.corp/a/?b")]
    [InlineData(Socks, "https", "https://wiki.corp:8443/a/", "http://wiki.corp/a/")]
    [InlineData("forward", "https", "https://wiki.corp/a/", "http://wiki.corp/a/")]
    [InlineData("forward", "https", "https://wiki.corp:5001/callback", null)]
    [InlineData("plain", "https", "https://login.corp/", null)]
    [InlineData("plain", "http", "https://wiki.corp/", null)] // the client would go round in a circle
    [InlineData("no door", "https", "https://wiki.corp/a/", null)]
    public async Task Redirect_ToHttps_BecomesHttp_OnlyIfItLeadsToTheServiceWhoseTlsTheAgentAdds(string way, string scheme, string location, string? changed)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme", address: $"{scheme}://{_service.LocalEndpoint}{(scheme == "https" ? "?insecure=true" : "")}");
        var token = scene.Token("acme-net");
        await using var forward = await TestAgent.ConnectAsync(scene.Server.Server.ProxyAddress, path: "/pico/v1/forward", token: token);
        await using var client = way == "forward"
            ? new((await forward.Tunnel.OpenAsync(new() { EndpointId = "acme-net", Protocol = EndpointProtocol.Tcp }, Stop)).AsStream())
            : await scene.DialAsync();
        if (way == Socks)
            Assert.Equal(Open, await client.AskAsync(Socks, "acme-net", token, "wiki.corp:80"));

        await client.SendAsync(way switch
        {
            "plain" => $"GET http://wiki.corp/a HTTP/1.1\r\nHost: wiki.corp\r\n{Basic("acme-net", token)}\r\n",
            "no door" => $"GET /a HTTP/1.1\r\nHost: wiki.corp\r\nx-pico-endpoint: acme-net\r\nAuthorization: Bearer {token}\r\n\r\n",
            _ => "GET /a HTTP/1.1\r\nHost: wiki.corp\r\n\r\n",
        });
        await using var service = await AcceptAsync(hasTls: scheme == "https");
        await ReadHeadAsync(service);
        await service.SendAsync($"HTTP/1.1 301 Moved Permanently\r\nLocation: {location}\r\nContent-Length: 0\r\n\r\n");

        Assert.Equal("301", await client.ReadStatusAsync());
        Assert.Contains($"\r\nLocation: {changed ?? location}\r\n", client.Heard, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task Tls_TowardsAnHttpEndpoint_IsLoggedAsAnError_WithTheRemedy()
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme", address: $"https://{_service.LocalEndpoint}?insecure=true");
        using var client = ClientOf(scene);

        await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync("https://wiki.corp/", Stop));

        Assert.Matches("\"endpoint\":\"acme-net\".*\"error\":\"protocol_mismatch\"", Assert.Single(await scene.LinesAsync(1)));
        await scene.Log.WaitForAsync("The client must use an http:// URL", ClientProxyScene.Patience);
    }

    public void Dispose() => _service.Dispose();

    private static HttpClient ClientOf(ClientProxyScene scene, NetworkCredential? ofService = null) => new(new SocketsHttpHandler
    {
        Proxy = new WebProxy($"http://{scene.Server.Server.ProxyAddress}") { Credentials = new NetworkCredential("acme-net", scene.Token("acme-net")) },
        Credentials = ofService,
    });

    private static async Task<string> ReadHeadAsync(ClientProxyCaller service)
    {
        var head = "";
        while (!head.EndsWith("\r\n\r\n", StringComparison.Ordinal))
            head += await service.ReadAsync(1);
        return head;
    }

    private string Post(ClientProxyScene scene) =>
        $"POST http://{_service.LocalEndpoint}/ HTTP/1.1\r\nHost: a\r\n{Basic("acme-net", scene.Token("acme-net"))}Content-Length: 0\r\n\r\n";

    // The agent's first probe stays unseen only if it is reset within 200 ms, which a busy machine can miss. It sends no byte.
    private async Task<Socket> AcceptRequestAsync()
    {
        while (true)
        {
            var socket = await _service.AcceptSocketAsync(Stop);
            await ((Task)socket.ReceiveAsync(new byte[1], SocketFlags.Peek, Stop).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (socket.Available > 0)
                return socket;
            socket.Dispose();
        }
    }

    private async Task<ClientProxyCaller> AcceptAsync(bool hasTls = false)
    {
        var stream = new NetworkStream(await AcceptRequestAsync(), ownsSocket: true);
        if (!hasTls)
            return new(stream);
        using var certificate = TestCertificate.Create("wiki.corp");
        var tls = new SslStream(stream);
        await tls.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificateContext = TestTls.Context(certificate) }, Stop);
        return new(tls);
    }
}
