using System.Net;
using System.Security.Cryptography.X509Certificates;
using Pico.IntegrationTests.Apps;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.ProxyEndpoints;

/// <summary>Real clients of one proxy endpoint, each by SOCKS5 and by CONNECT.</summary>
public sealed class ProxyClientTests
{
    [Fact]
    public async Task CurlSshAndHttpClient_ReachTheirServices_ThroughOneEndpoint()
    {
        using var folder = new TempFolder();
        var certificate = TestCertificate.WriteSelfSigned(folder, "localhost");
        await using var wiki = await NginxService.StartAsync("return 200 wiki;", tls: certificate);
        await using var ssh = await SshService.StartAsync();
        var (port, url) = (Ports.Free(), $"https://localhost:{wiki.Port}/");
        await using var server = await ServerProcess.StartAsync("--proxy.ports", $"net=127.0.0.1:{port}");
        await using var agent = await AgentProcess.StartAsync(
            server.Upstream, $"net/proxy://?allow=127.0.0.1:{wiki.Port}+127.0.0.1:{ssh.Port}", "--connection-log", "stdout");
        await agent.Process.WaitForLogAsync("Registered net/");

        foreach (var scheme in new[] { "socks5h", "http" })
        {
            var response = await Curl.RunAsync(["--noproxy", "", "-x", $"{scheme}://127.0.0.1:{port}", "--cacert", certificate.Certificate, url]);
            Assert.Equal("wiki", response.Succeeded().Text);
        }

        foreach (var scheme in new[] { "socks5", "http" })
        {
            using var handler = new SocketsHttpHandler { Proxy = new WebProxy($"{scheme}://127.0.0.1:{port}") };
            handler.SslOptions.CertificateChainPolicy = new() { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            handler.SslOptions.CertificateChainPolicy.CustomTrustStore.ImportFromPemFile(certificate.Certificate);
            using var client = new HttpClient(handler);
            Assert.Equal("wiki", await client.GetStringAsync(url, TestContext.Current.CancellationToken));
        }

        foreach (var protocol in new[] { "5", "connect" })
            await (await ssh.LogInAsync(ssh.Port, "-o", $"ProxyCommand={Tool.Nc.Require()} -X {protocol} -x 127.0.0.1:{port} %h %p")).DisposeAsync();

        // So none of them went around the endpoint.
        await agent.Process.WaitUntilAsync("six connections are recorded", () => agent.Process.Log.Split('\n').Count(line => line.StartsWith('{')) == 6);
    }
}
