using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Pico.Server.Auth;
using Pico.Tests.Fixtures.Auth;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Tls;
using static Pico.Tests.Fixtures.Server.ClientProxyCaller;
using static Pico.Tests.Fixtures.Server.PortClients;

namespace Pico.Tests.Server.Tcp.ClientProxy;

/// <summary>What the client proxy understands, and what it answers.</summary>
public sealed class ClientProxyProtocolTests
{
    [Theory(Timeout = 120_000)]
    [MemberData(nameof(Protocols), MemberType = typeof(ClientProxyCaller))]
    public async Task Handshake_InAnyPieces_WithDataAndAHalfCloseBehindIt_CarriesAllBytes(string protocol)
    {
        var random = TestSeed.CreateRandom();
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("acme");
        var token = scene.Token("acme-net");
        var handshake = protocol == Socks ? Greeting + Login("acme-net", token) + Request(scene.Service) : "\r\n" + Head("acme-net", token, scene.Service);

        foreach (var longestPiece in new[] { 1, 7, 300, int.MaxValue })
        {
            var data = new byte[longestPiece == int.MaxValue ? 500_000 : 100];
            random.NextBytes(data);
            await using var caller = await scene.DialAsync();
            var socket = ((NetworkStream)caller.Stream).Socket;
            socket.NoDelay = true;
            var reading = caller.ReadToEndAsync();
            for (var rest = handshake + Encoding.Latin1.GetString(data); rest.Length > 0;)
            {
                var length = Math.Min(rest.Length, random.Next(longestPiece) + 1);
                await caller.SendAsync(rest[..length]);
                rest = rest[length..];
            }

            socket.Shutdown(SocketShutdown.Send);
            var answers = protocol == Socks ? "\u0005\u0002\u0001\0\u0005\0\0\u0001\0\0\0\0\0\0" : "HTTP/1.1 200 Connection established\r\n\r\n";
            Assert.Equal($"{answers}hello{Encoding.Latin1.GetString(data)}", await reading);
        }
    }

    [Fact(Timeout = 120_000)]
    public async Task Connect_WithATokenNearTheLongestAsItsPassword_IsAdmitted()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.Auth.PublicKey = TokenMint.PublicKeys);
        await scene.AddCustomerAsync("acme");
        string[] endpoints = ["acme-net", .. Enumerable.Range(0, 500).Select(i => $"customer-{i:D7}-net")];
        var token = TokenMint.Create("ES256", scene.Date.GetUtcNow(), new { endpoints });

        Assert.InRange(token.Length, TokenVerifier.MaxTokenLength * 9 / 10, TokenVerifier.MaxTokenLength);
        Assert.Equal(Open, await scene.AskAsync(Connect, "acme-net", token));
    }

    [Fact(Timeout = 120_000)]
    public async Task Connect_TakesALongTokenAsBearer_AndAsksForALoginIfThereIsNone()
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.Auth.PublicKey = TokenMint.PublicKeys);
        await scene.AddCustomerAsync("acme");
        var token = TokenMint.Create("RS256", scene.Date.GetUtcNow(), new { endpoints = new[] { "acme-net" } });
        await using var anonymous = await scene.DialAsync();
        await using var bearer = await scene.DialAsync();

        await anonymous.SendAsync($"CONNECT {scene.Service} HTTP/1.1\r\n\r\n");
        await bearer.SendAsync($"CONNECT {scene.Service} HTTP/1.1\r\nproxy-authorization: Bearer {token}\r\nX-Pico-Endpoint: acme-net\r\n\r\n");

        Assert.Matches("^HTTP/1.1 407 .*\r\nProxy-Authenticate: Basic ", await anonymous.ReadToEndAsync());
        Assert.Equal(Open, await bearer.ReadStatusAsync());
        await bearer.Stream.ExpectAsync("hello");
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Socks, "2", "1")]
    [InlineData(Connect, "403", "503")]
    public async Task Destination_MattersOnlyToAProxyEndpoint(string protocol, string forbidden, string unavailable)
    {
        await using var scene = await ClientProxyScene.StartAsync();
        await scene.AddCustomerAsync("proxy");
        await scene.AddCustomerAsync("plain", address: $"tcp://{scene.Service}");
        await scene.AddCustomerAsync("web", address: $"http://{scene.Service}");

        Assert.Equal(forbidden, await scene.AskAsync(protocol, "proxy-net", scene.Token("proxy-net"), "127.0.0.1:1"));
        Assert.Equal(Open, await scene.AskAsync(protocol, "web-net", scene.Token("web-net")));
        Assert.Equal(unavailable, await scene.AskAsync(protocol, "away-net", scene.Token("away-net")));
        await using var caller = await scene.DialAsync();
        Assert.Equal(Open, await caller.AskAsync(protocol, "plain-net", scene.Token("plain-net"), "db.corp:5432"));
        await caller.Stream.ExpectAsync("hello");
    }

    [Theory(Timeout = 120_000)]
    [InlineData("\u0005")]
    [InlineData("\u0005\u0001\u0002\u0001\u0008acme")]
    [InlineData("CONN")]
    [InlineData("CONNECT wiki.corp:80 HTTP/1.1\r\n")]
    public async Task Client_ThatStopsInItsHandshake_IsClosed(string sent)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.RequestHeadTimeout = TimeSpan.FromMilliseconds(200));
        await using var caller = await scene.DialAsync();

        await caller.SendAsync(sent);

        // On a busy machine, the time can be over before the client proxy has read anything.
        Assert.True(await Record.ExceptionAsync(caller.ReadToEndAsync) is null or IOException);
        Assert.Contains(caller.Heard, new[] { "", "\u0005\u0002" });
    }

    [Theory(Timeout = 120_000)]
    [InlineData("\u0005\u0001\0", 0, "\u0005\u00FF")]
    [InlineData("\u0004\u0001\0P\u007F\0\0\u0001\0", 0, "\0[")]
    [InlineData("CONNECT wiki.corp HTTP/1.1\r\n\r\n", 0, "HTTP/1.1 400 ")]
    [InlineData("CONNECT wiki.corp:80 HTTP/1.1\r\nx: ", 40_000, "HTTP/1.1 400 ")]
    public async Task Handshake_WithoutALoginMethod_OrMalformed_OrTooLong_IsRefusedAtOnce(string sent, int padding, string answer)
    {
        await using var scene = await ClientProxyScene.StartAsync(o => o.Proxy.RequestHeadTimeout = TimeSpan.Zero);
        await using var caller = await scene.DialAsync();

        await caller.SendAsync(sent + new string('x', padding));

        Assert.StartsWith(answer, await caller.ReadToEndAsync(), StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task PortWithTls_TakesBothProtocolsInsideTls_AndNeitherInClear()
    {
        using var folder = new TempFolder();
        using var certificate = TestCertificate.Create("localhost");
        await using var scene = await ClientProxyScene.StartAsync(
            o => (o.Proxy.Tls.CertificateFile, o.Proxy.Tls.KeyFile) = certificate.WriteTo(folder));
        await scene.AddCustomerAsync("acme");
        var token = scene.Token("acme-net");

        await using var inClear = await scene.DialAsync();
        await inClear.SendAsync(Greeting);
        Assert.Equal("\u0005\u00FF", await inClear.ReadToEndAsync());
        await scene.Log.WaitForAsync("sent unencrypted SOCKS5 to the proxy port", ClientProxyScene.Patience);
        Assert.Equal(("400", 0), (await scene.AskAsync(Connect, "acme-net", token), scene.Served));

        foreach (var (protocol, password) in new[] { (Socks, token), (Connect, token), (Socks, "wrong"), (Connect, "wrong") })
        {
            await using var tls = new SslStream((await scene.DialAsync()).Stream, leaveInnerStreamOpen: false, (_, shown, _, _) => certificate.Equals(shown));
            await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = "localhost" }, Stop);
            await using var caller = new ClientProxyCaller(tls);
            Assert.Equal(password == token ? Open : LoginRefused, await caller.AskAsync(protocol, "acme-net", password, scene.Service));
            if (password != token)
                continue;
            await caller.SendAsync("ping");
            await tls.HalfCloseAsync();
            Assert.EndsWith("helloping", await caller.ReadToEndAsync(), StringComparison.Ordinal);
        }
    }

    [Theory(Timeout = 120_000)]
    [InlineData("COPY")]
    [InlineData("CONNECTED")]
    [InlineData("\r\nGET")]
    [InlineData("\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\n\r\nGET")]
    public async Task Request_ThatOnlyBeginsLikeConnect_StaysHttp(string method)
    {
        await using var server = await TestServer.StartAsync(o => (o.Proxy.Auth.PublicKey, o.Proxy.OpenEndpoints) = (TokenMint.PublicKeys, ["web"]));
        await using var agent = await server.ServeHttpAsync("web");
        await using var caller = new ClientProxyCaller(await ConnectAsync(server.Server.ProxyAddress.Port));

        await caller.SendAsync($"{method} / HTTP/1.1\r\nHost: web.test\r\nConnection: close\r\n\r\n");

        Assert.Matches("(?s)^HTTP/1.1 200 .*web$", await caller.ReadToEndAsync());
    }
}
