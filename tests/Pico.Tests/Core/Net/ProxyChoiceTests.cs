using System.Buffers.Text;
using System.Net.Sockets;
using System.Text;
using Pico.Core.Net;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.Core.Net;

/// <summary>Which proxy leads to a server, by option and environment.</summary>
public sealed class ProxyChoiceTests
{
    private const string JobClaims = """{"sub":"job-42","pico":{"endpoints":["acme-net"]}}""";
    private const string AccountClaims = """{"aud":["pico-clients.pico.pico"],"kubernetes.io":{"namespace":"jobs"}}""";

    [Theory]
    [InlineData("", "wss://pico.test", "HTTPS_PROXY=http://a:1 HTTP_PROXY=http://b:2", "http://a:1")]
    [InlineData("", "ws://pico.test", "HTTPS_PROXY=http://a:1 HTTP_PROXY=http://b:2", "http://b:2")]
    [InlineData("", "wss://pico.test", "https_proxy=a:1", "http://a:1")]
    [InlineData("", "wss://pico.test", "HTTP_PROXY=http://b:2", null)]
    [InlineData("", "wss://pico.test", "ALL_PROXY=https://c", "https://c")]
    [InlineData("", "wss://pico.test", "HTTPS_PROXY=http://a:1 NO_PROXY=pico.test", null)]
    [InlineData("", "wss://pico.test", "HTTPS_PROXY=http://a:1 no_proxy=x,.test", null)]
    [InlineData("", "wss://localhost:8001", "HTTPS_PROXY=http://a:1", null)]
    [InlineData("", "wss://127.0.0.1:8001", "HTTPS_PROXY=http://a:1", null)]
    [InlineData("", "wss://pico.test", "", null)]
    [InlineData("", "https://10.96.0.1", "HTTPS_PROXY=http://a:1 NO_PROXY=10.96.0.0/12", null)]
    [InlineData("", "https://pico.test", "HTTPS_PROXY=http://a:1 https_proxy=http://b:2", "http://a:1")]
    [InlineData("", "https://pico.test", "HTTPS_PROXY=http://a:1 NO_PROXY=pico.test no_proxy=other", "http://a:1")]
    [InlineData("", "https://pico.test", "ALL_PROXY=socks5h://a:1", "socks5://a:1")]
    [InlineData("none", "wss://pico.test", "HTTPS_PROXY=http://a:1", null)]
    [InlineData("http://d:4", "wss://pico.test", "HTTPS_PROXY=http://a:1 NO_PROXY=*", "http://d:4")]
    [InlineData("http://d:4", "ws://localhost:8001", "", "http://d:4")]
    public void Proxy_OfOptionAndEnvironment_IsFound(string option, string server, string environment, string? expected)
    {
        var variables = environment.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(v => v.Split('=', 2)).ToDictionary(v => v[0], v => v[1]);

        var proxy = new ProxyChoice(option, variables.GetValueOrDefault).For(new Uri(server));

        Assert.Equal(expected, proxy?.ToString());
    }

    [Theory]
    [InlineData("ws://pico.test:8000", "HTTP_PROXY", "http://pico.test:8000", "", false)]
    [InlineData("ws://pico.test:8000", "HTTP_PROXY", "http://acme-net:TOKEN@10.96.0.7:8000", JobClaims, false)]
    [InlineData("http://pico.test:8002", "http_proxy", "http://acme-net:TOKEN@pico.test:8000", JobClaims, false)]
    [InlineData("wss://agents.test", "HTTPS_PROXY", "https://acme-net:TOKEN@door.test", AccountClaims, false)]
    [InlineData("https://keys.test", "ALL_PROXY", "socks5h://acme-net:TOKEN@door.test:8000", JobClaims, false)]
    [InlineData("ws://pico.test:8000", "HTTP_PROXY", "http://ann:TOKEN@proxy.test:3128", """{"sub":"ann"}""", true)]
    [InlineData("ws://pico.test:8000", "HTTP_PROXY", "http://ann:a.b!.c@pico.test:3128", "", true)]
    public void ClientProxy_IsNoProxyByAVariable_ButByTheOption(string target, string variable, string url, string claims, bool isUsed)
    {
        url = url.Replace("TOKEN", $"e30.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims))}.c2ln", StringComparison.Ordinal);

        Assert.Equal(isUsed, new ProxyChoice("", name => name == variable ? url : null).For(new Uri(target)) is not null);
        Assert.NotNull(new ProxyChoice(url, _ => null).For(new Uri(target)));
    }

    [Theory]
    [InlineData("pico.test", "pico.test", true)]
    [InlineData("pico.test", "a.PICO.test", true)]
    [InlineData("pico.test", "notpico.test", false)]
    [InlineData(".pico.test", "pico.test", true)]
    [InlineData("*.pico.test", "pico.test", false)]
    [InlineData("a.test pico.test", "a.pico.test", true)]
    [InlineData("pico.test.", "a.pico.test", true)]
    [InlineData("pico.test", "pico.test.", true)]
    [InlineData(".", "pico.test", false)]
    [InlineData("10.9.9.9/8", "10.1.2.3", true)]
    [InlineData("*.pico.test", "a.pico.test", true)]
    [InlineData("other, pico.test:443", "pico.test", true)]
    [InlineData("pico.test:8001", "pico.test", false)]
    [InlineData("10.0.0.0/8", "10.1.2.3", true)]
    [InlineData("10.0.0.0/8", "11.1.2.3", false)]
    [InlineData("10.1.2.3", "10.1.2.3", true)]
    [InlineData("10.1.2.3:443", "10.1.2.3", true)]
    [InlineData("1.2.3", "10.1.2.3", false)]
    [InlineData("fd00::/8", "fd00::1", true)]
    [InlineData("[fd00::1]:443", "fd00::1", true)]
    [InlineData("fd00::1", "fd00::1", true)]
    [InlineData("bücher.test", "xn--bcher-kva.test", true)]
    [InlineData("*.BÜCHER.test", "a.xn--bcher-kva.test", true)]
    [InlineData(".bücher.test", "xn--bcher-kva.test", true)]
    [InlineData("*", "pico.test", true)]
    [InlineData("", "pico.test", false)]
    public void NoProxyList_NamesAndNetworks_AreWhatTheyMean(string list, string host, bool expected) =>
        Assert.Equal(expected, NoProxyList.Contains(list, host, 443));

    [Theory]
    [InlineData("http://ann:20251#x@proxy:3128", "ann:20251#x")]
    [InlineData("http://ann:20251%23x@proxy:3128", "ann:20251#x")]
    [InlineData("http://corp\\bob:p@s/s?@proxy:3128/", "corp\\bob:p@s/s?")]
    [InlineData("ann:a://b@proxy:3128", "ann:a://b")]
    public void Proxy_WithAnyCharacterInItsLogin_IsRead(string url, string login)
    {
        Assert.True(HttpProxy.TryParse(url, out var proxy, out _));

        Assert.Equal("http://proxy:3128", proxy.ToString());
        Assert.Equal("Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes(login)), proxy.Authorization);
    }

    [Fact]
    public async Task HttpClient_WithTheChosenProxy_LogsInThere()
    {
        using var proxy = new TestService();
        var choice = new ProxyChoice("", name => name == "HTTP_PROXY" ? $"http://ann:1#x@127.0.0.1:{proxy.Port}" : null);
        using var http = new HttpClient(new SocketsHttpHandler { Proxy = new ChosenWebProxy(choice) });
        var cancel = TestContext.Current.CancellationToken;

        var asked = http.GetStringAsync("http://inner.invalid/keys", cancel);
        await using var connection = new NetworkStream(await proxy.Connections.Reader.ReadAsync(cancel), ownsSocket: true);
        await TestNode.ReadHeadAsync(connection);
        await connection.WriteAsync("HTTP/1.1 407 No\r\nProxy-Authenticate: Basic realm=\"x\"\r\nContent-Length: 0\r\n\r\n"u8.ToArray(), cancel);
        var head = await TestNode.ReadHeadAsync(connection);
        await connection.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"u8.ToArray(), cancel);

        Assert.StartsWith("GET http://inner.invalid/keys ", head, StringComparison.Ordinal);
        Assert.Contains($"Proxy-Authorization: Basic {Convert.ToBase64String("ann:1#x"u8)}", head, StringComparison.Ordinal);
        Assert.Equal("ok", await asked);
    }

    [Theory]
    [InlineData("ftp://user:geheim@host:1")]
    [InlineData("http://user:geheim@host:1/path")]
    [InlineData("http://user:ge/heim@host:x")]
    [InlineData("http://heim:20251#x@host:1/path")]
    [InlineData("http://user:geheim")]
    [InlineData("http://")]
    public void Proxy_ThatIsNone_IsSaidWithoutThePassword(string url)
    {
        var failure = Assert.Throws<FormatException>(() => new ProxyChoice("", v => v == "HTTPS_PROXY" ? url : null).For(new Uri("wss://pico.test")));

        Assert.StartsWith("HTTPS_PROXY: ", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("heim", failure.Message, StringComparison.Ordinal);
    }
}
