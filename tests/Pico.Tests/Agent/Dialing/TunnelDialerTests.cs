using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Agent.Dialing;
using Pico.Agent.Endpoints;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using TestService = Pico.Tests.Fixtures.Agent.TestService;

namespace Pico.Tests.Agent.Dialing;

/// <summary>The dialer against servers that are not what they should be.</summary>
public sealed class TunnelDialerTests
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData("HTTP/1.1 401 Unauthorized\r\nX-Pico-Error: unauthorized\r\n\r\n", TunnelError.Unauthorized, "HTTP 401")]
    [InlineData("HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Basic realm=\"x\"\r\n\r\n", TunnelError.TransportLost, "requires its own login")]
    [InlineData("HTTP/1.1 401 Unauthorized\r\nX-Pico-Error: token_expired\r\n\r\n", TunnelError.TokenExpired, "expired")]
    [InlineData("HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: Bearer realm=\"pico\", error_description=\"no key fits\"\r\n\r\n", TunnelError.Unauthorized, "no key fits")]
    [InlineData("HTTP/1.1 403 Forbidden\r\nX-Pico-Error: forbidden\r\n\r\n", TunnelError.Unauthorized, "HTTP 403")]
    [InlineData("HTTP/1.1 403 Forbidden\r\nServer: awselb/2.0\r\n\r\n", TunnelError.TransportLost, "load balancer (awselb/2.0) returned HTTP 403 in place of")]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n", TunnelError.TransportLost, "if this port uses TLS, use wss://")]
    [InlineData("HTTP/1.1 200 OK\r\n\r\n", TunnelError.TransportLost, "must forward WebSockets")]
    [InlineData("HTTP/1.1 426 Upgrade Required\r\nX-Pico-Error: upgrade_required\r\n\r\n", TunnelError.TransportLost, "does not forward WebSockets")]
    [InlineData("HTTP/1.1 301 Moved\r\nLocation: https://a.test/in/pico/v1/tunnel\r\n\r\n", TunnelError.ProtocolError, "use --server wss://a.test/in instead")]
    [InlineData("HTTP/1.1 302 Found\r\nLocation: /pico/v1/tunnel\r\n\r\n", TunnelError.ProtocolError, "may be a login page")]
    [InlineData("HTTP/1.1 307 Moved\r\nLocation: /in/pico/v1/tunnel\r\n\r\n", TunnelError.ProtocolError, "/in instead")]
    [InlineData("HTTP/1.1 302 Found\r\nLocation: https://a.test/login?key=1\r\n\r\n", TunnelError.ProtocolError, "to https://a.test/login (HTTP 302)")]
    [InlineData(
        "HTTP/1.1 400 Bad Request\r\nX-Pico-Error: bad_request\r\nContent-Type: application/problem+json\r\n\r\n14\r\n{\"detail\":\"Do this\"}\r\n0\r\n\r\n",
        TunnelError.TransportLost, "(HTTP 400, bad_request): Do this")]
    [InlineData("HTTP/1.1 404 Not Found\r\n\r\n", TunnelError.ProtocolError, "points to a Pico server and the correct port.")]
    [InlineData("HTTP/1.1 302 Found\r\nLocation: https://login.example/\r\n\r\n", TunnelError.ProtocolError, "https://login.example/")]
    [InlineData("HTTP/1.1 503 Service Unavailable\r\n\r\n", TunnelError.Draining, "HTTP 503")]
    [InlineData("HTTP/1.1 500 Oops\r\n\r\n", TunnelError.TransportLost, "HTTP 500")]
    [InlineData("HTTP/1.1 101 Switching Protocols\r\nSec-WebSocket-Accept: bm8=\r\n\r\n", TunnelError.ProtocolError, "Sec-WebSocket-Accept")]
    [InlineData("SSH-2.0-OpenSSH_9.2\r\n\r\n", TunnelError.ProtocolError, "does not speak HTTP")]
    [InlineData("HTTP/1.1 200", TunnelError.TransportLost, "in the middle of its response")]
    [InlineData("", TunnelError.TransportLost, "without responding")]
    public async Task WrongAnswer_IsExplained(string answer, TunnelError error, string expected)
    {
        using var service = new TestService
        {
            Serve = async socket =>
            {
                await socket.ReceiveAsync(new byte[4096]);
                await socket.SendAsync(Encoding.ASCII.GetBytes(answer));
                socket.Dispose();
            },
        };

        var failure = await Assert.ThrowsAsync<TunnelException>(() => Dialer($"ws://127.0.0.1:{service.Port}").DialAsync(TestContext.Current.CancellationToken));

        Assert.Equal(error, failure.Error);
        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ws://bücher.example:8001", "xn--bcher-kva.example:8001")]
    [InlineData("ws://BÜCHER.example", "xn--bcher-kva.example")]
    [InlineData("ws://[2001:db8::1]:8001", "[2001:db8::1]:8001")]
    public async Task HostOfAnyForm_IsSentAsDnsKnowsIt(string server, string host)
    {
        var heads = new List<string>();
        using var proxy = new TestService
        {
            Serve = async socket =>
            {
                using var owned = socket;
                var buffer = new byte[4096];
                foreach (var answer in new[] { "HTTP/1.1 200 OK\r\n\r\n", "HTTP/1.1 404 Not Found\r\n\r\n" })
                {
                    heads.Add(Encoding.UTF8.GetString(buffer, 0, await socket.ReceiveAsync(buffer)));
                    await socket.SendAsync(Encoding.ASCII.GetBytes(answer));
                }
            },
        };
        var connector = new ServerConnector(TlsSettings.Default, new HttpProxySettings { Url = $"http://127.0.0.1:{proxy.Port}" }, ConnectTimeout, PacedClock.Shared);

        await Assert.ThrowsAsync<TunnelException>(() => Dialer(connector, server).DialAsync(TestContext.Current.CancellationToken));

        var withPort = host.EndsWith("8001", StringComparison.Ordinal) ? host : host + ":80";
        Assert.StartsWith($"CONNECT {withPort} HTTP/1.1\r\nHost: {withPort}\r\n", heads[0], StringComparison.Ordinal);
        Assert.Contains($"\r\nHost: {host}\r\n", heads[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task EndlessHead_IsRefused()
    {
        using var service = new TestService
        {
            Serve = async socket =>
            {
                var line = Encoding.ASCII.GetBytes("X-More: and more\r\n");
                await socket.SendAsync("HTTP/1.1 200 OK\r\n"u8.ToArray());
                try
                {
                    while (true)
                        await socket.SendAsync(line);
                }
                catch (SocketException)
                {
                    socket.Dispose();
                }
            },
        };

        var failure = await Assert.ThrowsAsync<TunnelException>(() => Dialer($"ws://127.0.0.1:{service.Port}").DialAsync(TestContext.Current.CancellationToken));

        Assert.Equal(TunnelError.ProtocolError, failure.Error);
    }

    [Fact]
    public async Task SilentServer_IsGivenUp()
    {
        using var service = new TestService();
        var hasty = new ServerConnector(TlsSettings.Default, new(), TimeSpan.FromSeconds(1), PacedClock.Shared);

        var failure = await Assert.ThrowsAsync<TunnelException>(() => Dialer(hasty, $"ws://127.0.0.1:{service.Port}").DialAsync(TestContext.Current.CancellationToken));

        Assert.Contains("did not respond within 1 s", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DeadServer_IsFollowedByTheNext()
    {
        await using var node = new TestNode();
        using var dead = PortClients.Reserve(out var port);
        var dialer = Dialer($"ws://127.0.0.1:{port}", node.Url.ToString());

        var outcomes = new List<bool>();
        for (var i = 0; i < 2; i++)
            outcomes.Add(await SucceedsAsync(dialer));

        Assert.Equal([true, true], outcomes);
    }

    [Fact]
    public async Task Server_WithOneAddressThatAnswersAndOneThatIsDead_IsExplainedByTheAnswer()
    {
        await using var node = new TestNode { Answer = "404 Not Found" };
        var dialer = Dialer($"ws://localhost:{node.Port}");

        // Each dial begins at another address.
        for (var i = 0; i < 2; i++)
        {
            var failure = await Assert.ThrowsAsync<TunnelException>(() => dialer.DialAsync(TestContext.Current.CancellationToken));
            Assert.Contains("HTTP 404", failure.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task TokenFile_WithAPlaceholder_IsSaid()
    {
        using var folder = new TempFolder();
        var source = new TokenSource(folder.Write("token", "${PICO_TOKEN}"));

        var failure = await Assert.ThrowsAsync<TunnelException>(() => source.ReadAsync(TestContext.Current.CancellationToken));

        Assert.Contains("does not expand variables", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("eyJhbGciOiJIUzI1NiJ9.hunter2.hunter2")]
    [InlineData("Bearer pico_secret_hunter2")]
    [InlineData("-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----")]
    public void Secret_InThePlaceOfAFile_IsNotRepeated(string secret)
    {
        var failure = Assert.Throws<TunnelException>(() => new TokenSource(secret).Read());
        var problem = Assert.Single(new Pico.Agent.AgentOptions { ServerTls = new() { CertificateFile = "a.pem", KeyFile = secret } }.Validate());

        Assert.DoesNotContain("hunter2", $"{failure} {problem}", StringComparison.Ordinal);
        Assert.False(TokenSource.IsSecret("pico_secret_key.pem"));
        Assert.False(TokenSource.IsSecret("/run/keyJar/..data/token.jwt"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("two\nlines")]
    [InlineData("sp ace")]
    public async Task TokenFile_WithoutAToken_IsSaid(string content)
    {
        var file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, content, TestContext.Current.CancellationToken);

        var failure = await Assert.ThrowsAsync<TunnelException>(() => new TokenSource(file).ReadAsync(TestContext.Current.CancellationToken));

        Assert.Contains($"{file} does not contain a token", failure.Message, StringComparison.Ordinal);
        File.Delete(file);
    }

    [Theory]
    [InlineData("ftp://host")]
    [InlineData("localhost:8001")]
    [InlineData("ws://user:secret@host:1")]
    [InlineData("ws://host/?x=secret")]
    [InlineData("ws://secret:123#x@host:1")]
    [InlineData("ws://secret:123/x@host:1")]
    [InlineData("wss://user:secret@host:x")]
    [InlineData("ftp://user:secret@host")]
    public void ServerUrl_ThatIsNone_IsRefused(string text)
    {
        Assert.False(ServerUrl.TryParse(text, out _, out var error));

        Assert.DoesNotContain("secret", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("http://host:8001", "ws://host:8001/")]
    [InlineData("https://host", "wss://host/")]
    [InlineData("wss://host/prefix", "wss://host/prefix")]
    [InlineData("ws://host:8001/teams/@acme", "ws://host:8001/teams/@acme")]
    [InlineData("ws://host", "ws://host/")]
    public void ServerUrl_InEveryForm_IsAWebSocketUrl(string text, string expected)
    {
        Assert.True(ServerUrl.TryParse(text, out var url, out _));

        Assert.Equal(expected, url.ToString());
    }

    private static async Task<bool> SucceedsAsync(TunnelDialer dialer)
    {
        try
        {
            await (await dialer.DialAsync(TestContext.Current.CancellationToken)).Transport.DisposeAsync();
            return true;
        }
        catch (TunnelException)
        {
            return false;
        }
    }

    private static TunnelDialer Dialer(params string[] servers) =>
        Dialer(new ServerConnector(TlsSettings.Default, new(), ConnectTimeout, PacedClock.Shared), servers);

    private static TunnelDialer Dialer(ServerConnector connector, params string[] servers) =>
        new([.. servers.Select(s => new Uri(s))], "/pico/v1/tunnel", connector, new CredentialSource("", "", PacedClock.Shared, NullLogger.Instance), PacedClock.Shared);
}
