using System.Net.Sockets;
using System.Text;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Proxy.Connections;

public sealed class PlainHttpAtTlsTests
{
    private const string Told = "Use https:// or wss://";

    [Theory]
    [InlineData("proxy", "GET /a%2Fb?c HTTP/1.1\r\nHost: web.test:8443\r\n\r\n", 307, "Location: https://web.test:8443/a%2Fb?c\r\n")]
    [InlineData("proxy", "GET / HTTP/1.1\r\nHost: web.test\r\nX-Forwarded-Proto: https\r\n\r\n", 400, Told)]
    [InlineData("proxy", "POST / HTTP/1.1\r\nHost: web.test\r\nContent-Length: 2\r\n\r\nhi", 400, Told)]
    [InlineData("proxy", "GET / HTTP/1.0\r\n\r\n", 400, Told)]
    [InlineData("proxy", "NONSENSE\n\n", 400, Told)]
    [InlineData("upstream", "GET /pico/v1/tunnel HTTP/1.1\r\nHost: pico.test\r\n\r\n", 400, Told)]
    [InlineData("admin", "GET /ready HTTP/1.1\r\nHost: pico.test\r\n\r\n", 400, Told)]
    public async Task Request_WithoutTls_IsRedirectedOrTold(string port, string request, int status, string expected)
    {
        using var folder = new TlsFolder();
        using var certificate = TestCertificate.Create("localhost");
        folder.Write(certificate);
        await using var test = await TestServer.StartAsync(o => Array.ForEach([o.Proxy.Tls, o.Upstream.Tls, o.Admin.Tls], folder.Set));
        using var client = new TcpClient();
        await client.ConnectAsync(port == "proxy" ? test.Server.ProxyAddress : port == "admin" ? test.Server.AdminAddress : test.Server.UpstreamAddress);

        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(request));
        var answer = await new StreamReader(client.GetStream()).ReadToEndAsync();

        Assert.StartsWith($"HTTP/1.1 {status} ", answer, StringComparison.Ordinal);
        Assert.Contains(expected, answer, StringComparison.Ordinal);
    }
}
