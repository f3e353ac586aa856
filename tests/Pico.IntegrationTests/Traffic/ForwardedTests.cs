using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>What a service learns of the client, and whom Pico believes.</summary>
public sealed class ForwardedTests(SharedServer shared)
{
    private static readonly string[] BehindTcpBalancer =
        ["--proxy.proxy-protocol", "true", "--proxy.trusted-proxies", "127.0.0.1", "--upstream.allow-unauthenticated-from", "127.0.0.1"];

    private const string Show =
        "location / { return 200 \"for=$http_x_forwarded_for proto=$http_x_forwarded_proto host=$http_x_forwarded_host forwarded=$http_forwarded\"; }";

    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(10);

    [Fact(Timeout = 60_000)]
    public async Task Headers_OfAStranger_AreReplaced()
    {
        await using var nginx = await NginxService.StartAsync(Show);
        await using var web = await shared.ExposeAsync(nginx.Port);

        var reply = await Curl.RunAsync([
            "-H", web.Header, "-H", "X-Forwarded-For: 192.0.2.1", "-H", "X-Forwarded-Proto: https", "-H", "Forwarded: for=192.0.2.1",
            "--interface", "127.0.0.7", web.Url("/")]);

        Assert.StartsWith("for=127.0.0.7 proto=http ", reply.Succeeded().Text, StringComparison.Ordinal);
        Assert.DoesNotContain("192.0.2.1", reply.Text, StringComparison.Ordinal);
    }

    [Fact(Timeout = 60_000)]
    public async Task Headers_OfATrustedProxy_AreContinued()
    {
        await using var nginx = await NginxService.StartAsync(Show);
        await using var web = await shared.ExposeAsync(nginx.Port, options: ["--proxy.trusted-proxies", "127.0.0.0/8"]);

        var reply = await Curl.RunAsync([
            "-H", web.Header, "-H", "X-Forwarded-For: 192.0.2.1", "-H", "X-Forwarded-Proto: https",
            "--interface", "127.0.0.7", web.Url("/")]);

        Assert.StartsWith("for=192.0.2.1, 127.0.0.7 proto=https ", reply.Succeeded().Text, StringComparison.Ordinal);
    }

    [Theory(Timeout = 60_000)]
    [InlineData("send-proxy")]
    [InlineData("send-proxy-v2")]
    public async Task ProxyProtocol_FromHAProxy_GivesTheClientsAddress(string version)
    {
        await using var nginx = await NginxService.StartAsync(Show);
        await using var web = await shared.ExposeAsync(nginx.Port, options: BehindTcpBalancer);
        await using var balancer = await HAProxyService.StartAsync(web.Server, TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(10), version);

        var reply = await Curl.RunAsync(["-H", web.Header, "--interface", "127.0.0.9", balancer.Proxy.ToString()]);

        Assert.StartsWith("for=127.0.0.9 ", reply.Succeeded().Text, StringComparison.Ordinal);
    }

    [Theory(Timeout = 60_000)]
    [InlineData("send-proxy-v2-ssl", "https")]
    [InlineData("send-proxy-v2", "http")] // says nothing of TLS
    public async Task Tls_ThatEndedAtHAProxy_IsKnownByTheProxyProtocol(string version, string proto)
    {
        using var folder = new TempFolder();
        await using var nginx = await NginxService.StartAsync(Show);
        await using var web = await shared.ExposeAsync(nginx.Port, options: BehindTcpBalancer);
        await using var balancer = await HAProxyService.StartAsync(web.Server, Idle, Idle, version, await TlsAsync(folder), "mode tcp");

        foreach (var http in (string[])["--http1.1", "--http2-prior-knowledge"])
        {
            var reply = await Curl.RunAsync([http, "-k", "-H", web.Header, "--interface", "127.0.0.9", $"https://{balancer.Proxy.Authority}/"]);

            Assert.StartsWith($"for=127.0.0.9 proto={proto} ", reply.Succeeded().Text, StringComparison.Ordinal);
            Assert.Contains($";proto={proto}", reply.Text, StringComparison.Ordinal);
        }
    }

    [Theory(Timeout = 60_000)]
    [InlineData("true", "for=127.0.0.9, 127.0.0.1 proto=https ")]
    [InlineData("false", "for=127.0.0.9 proto=http ")]
    public async Task Headers_OfAnHttpProxyWithProxyProtocol_CountIfItIsSaidToBeOne(string isHttpProxy, string expected)
    {
        using var folder = new TempFolder();
        await using var nginx = await NginxService.StartAsync(Show);
        await using var web = await shared.ExposeAsync(nginx.Port, options: [
            .. BehindTcpBalancer, "--proxy.proxy-protocol-from-http-proxy", isHttpProxy]);
        await using var balancer = await HAProxyService.StartAsync(
            web.Server, Idle, Idle, "send-proxy-v2", await TlsAsync(folder), "option forwardfor", "http-request set-header X-Forwarded-Proto https");

        var reply = await Curl.RunAsync(["-k", "-H", web.Header, "--interface", "127.0.0.9", $"https://{balancer.Proxy.Authority}/"]);

        Assert.StartsWith(expected, reply.Succeeded().Text, StringComparison.Ordinal);
        const string Advice = "enable proxy.proxy-protocol-from-http-proxy";
        if (isHttpProxy == "false")
            await web.Server.Process.WaitForLogAsync(Advice);
        Assert.Equal(isHttpProxy == "false", web.Server.Process.Log.Contains(Advice, StringComparison.Ordinal));
    }

    private static async Task<string> TlsAsync(TempFolder folder)
    {
        var files = TestCertificate.WriteSelfSigned(folder, "balancer");
        var both = folder.Write("both.pem", await File.ReadAllTextAsync(files.Certificate) + await File.ReadAllTextAsync(files.Key));
        return $"ssl crt {both}";
    }
}
