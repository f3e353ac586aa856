using System.Net;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cli;

/// <summary>An address leads to the wrong port or site of a real web server or load balancer, and Pico names the remedy.</summary>
public sealed class WebServerMistakesTests(SharedServer shared) : IDisposable
{
    private const string NameAdvice = "add ?server-name=NAME";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact(Timeout = 180_000)]
    public async Task Nginx_ThatForcesHttps_IsAWarningOfTheCheck()
    {
        await using var nginx = await NginxService.StartAsync("return 301 https://$host$request_uri;");
        var server = await shared.StartedAsync();
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"forced-https/127.0.0.1:{nginx.Port}");

        var check = await CheckAsync(server, "forced-https");

        Assert.Matches(@"\? +service +GET / returned 301 .* redirects to HTTPS", check);
        Assert.Contains("https://", check, StringComparison.Ordinal);
    }

    [Theory(Timeout = 180_000)]
    [InlineData(421)]
    [InlineData(403)]
    public async Task Service_WithoutTls_ThatAcceptsOnlyItsOwnHost_GetsTheAdviceThatWorks(int status)
    {
        await using var nginx = await NginxService.StartAsync($"if ($http_host != 127.0.0.1:$server_port) {{ return {status}; }} return 200 site;");
        var server = await shared.StartedAsync();
        var address = $"http://127.0.0.1:{nginx.Port}";
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"own-{status}/{address},local-{status}/{address}?host=local");

        var check = await CheckAsync(server, $"own-{status}");

        Assert.Matches($@"\? +service +GET / returned {status} .*'{server.Proxy.Authority}'.*\n.*\?host=local", check);
        Assert.DoesNotContain("server-name", check, StringComparison.Ordinal);
        Assert.Matches(@"ok +service +GET / returned 200 after [\d.,]+ ms\n", await CheckAsync(server, $"local-{status}"));
    }

    [Fact(Timeout = 180_000)]
    public async Task Check_WithoutAPublicName_SaysWhichHostItHasSent()
    {
        await using var nginx = await NginxService.StartAsync("return 200 site;");
        var server = await shared.StartedAsync();
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"any-host/127.0.0.1:{nginx.Port}");

        Assert.Matches($"ok +service .*Host header '{server.Proxy.Authority}'", await CheckAsync(server, "any-host"));
    }

    [Fact(Timeout = 180_000)]
    public async Task Nginx_ThatRejectsOtherNames_IsReachedWithTheSettingThatTheLogNames()
    {
        var files = TestCertificate.WriteSelfSigned(_folder, "app.example");
        var port = Ports.Free();
        // The first site at a port is its default.
        await using var nginx = await NginxService.StartAsync(
            $"listen 127.0.0.1:{port} ssl; ssl_reject_handshake on; }} server {{ listen 127.0.0.1:{port} ssl; server_name app.example; "
            + $"ssl_certificate {files.Certificate}; ssl_certificate_key {files.Key}; return 200 site;");
        var server = await shared.StartedAsync();
        var address = $"https://localhost:{port}?insecure=true&host=app.example";
        await using var agent = await AgentProcess.StartAsync(
            server.Upstream, $"sni-none/{address},sni-wrong/{address}&server-name=ap.example,sni-right/{address}&server-name=app.example");

        var answers = await Task.WhenAll(GetAsync(server, "sni-none"), GetAsync(server, "sni-wrong"), GetAsync(server, "sni-right"));

        Assert.Equal([502, 502, 200], answers.Select(answer => answer.Status));
        await agent.Process.WaitForLogAsync($"does not recognize the TLS server name (SNI): {NameAdvice}");
        await agent.Process.WaitForLogAsync("check the configured server name, ap.example");
    }

    [Fact(Timeout = 180_000)]
    public async Task Service_ThatAnswersANameWithAnInternalError_GetsTheSameAdvice()
    {
        // The fatal alert 80, which Go's TLS sends if it has no certificate for the name.
        await using var caddy = RawService.Start(async connection =>
        {
            await connection.SendAsync("\x15\x03\x03\x00\x02\x02\x50");
            await connection.ReadToEndAsync();
        });
        var server = await shared.StartedAsync();

        await using var agent = AgentProcess.Launch(
            server.Upstream, $"sni-alert/https://127.0.0.1:{caddy.Port}?health=tcp&health-timeout=1m&health-interval=1m");

        await agent.Process.WaitForLogAsync($"may have no certificate for the TLS server name (SNI): {NameAdvice}");
    }

    [Slow(OnlyWaits = true)]
    [Fact(Timeout = 180_000)]
    public async Task Apache_WhoseSiteDiffersFromTheTlsName_IsExplainedByTheCheckAndTheHealthCheck()
    {
        var port = Ports.Free();
        await using var apache = await StartApacheAsync(port, "localhost", "app.example");
        var server = await shared.StartedAsync();
        var address = $"https://localhost:{port}?insecure=true&host=app.example";
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"apache-wrong/{address},apache-right/{address}&server-name=app.example");
        await using var checking = AgentProcess.Launch(server.Upstream, $"apache-health/{address}&health=/&health-timeout=1m&health-interval=1m");

        Assert.Matches(@"returned 421 .*\n.*\?server-name=NAME", await CheckAsync(server, "apache-wrong"));
        Assert.Matches("ok +service", await CheckAsync(server, "apache-right"));
        await checking.Process.WaitForLogAsync(NameAdvice);
    }

    [Theory(Timeout = 180_000)]
    [InlineData("http")]
    [InlineData("tcp")]
    public async Task Agent_WithoutASchemeAtTheTlsPortOfHAProxy_AdvisesWss(string mode)
    {
        var files = TestCertificate.WriteSelfSigned(_folder, "pico.example");
        var both = _folder.Write("both.pem", File.ReadAllText(files.Certificate) + File.ReadAllText(files.Key));
        var (server, port) = (await shared.StartedAsync(), Ports.Free());
        await using var haproxy = await HAProxy.StartAsync(
            HAProxy.Listen("upstream", $"127.0.0.1:{port} ssl crt {both}", [server.Upstream.Authority], $"mode {mode}"));

        await using var agent = PicoProgram.Start("agent", "no-scheme/80", "--server", $"127.0.0.1:{port}");

        await agent.WaitForLogAsync("If this port uses TLS, use wss://");
    }

    [Fact]
    public async Task Agent_WhoseBalancerHasLostItsServer_DoesNotAdviseWss()
    {
        using var balancer = new TcpRelay(IPEndPoint.Parse((await shared.StartedAsync()).Upstream.Authority));
        await using var agent = await AgentProcess.StartAsync(balancer.Url, "lost-server/80");

        balancer.Target = new(IPAddress.Loopback, Ports.Free());
        balancer.Cut();

        await agent.Process.WaitForLogAsync("retrying in");
        Assert.DoesNotContain("wss://", agent.Process.Log, StringComparison.Ordinal);
    }

    private static Task<CurlResponse> GetAsync(ServerProcess server, string id) => Curl.RunAsync(["-H", $"x-pico-endpoint: {id}", $"{server.Proxy}"]);

    private static async Task<string> CheckAsync(ServerProcess server, string id) =>
        (await PicoProgram.RunAsync("status", "check", id, "--server", $"{server.Admin}", "--proxy", $"{server.Proxy}", "--timeout", "1m")).Succeeded().Text;

    private async Task<BackgroundProcess> StartApacheAsync(int port, params string[] names)
    {
        string[] modules = ["mpm_event", "authz_core", "ssl"];
        var sites = new List<string>();
        foreach (var name in names)
        {
            var files = TestCertificate.WriteSelfSigned(_folder, name);
            sites.Add($"""
                <VirtualHost *>
                  ServerName {name}
                  SSLEngine on
                  SSLCertificateFile {files.Certificate}
                  SSLCertificateKeyFile {files.Key}
                </VirtualHost>
                """);
        }

        var configuration = _folder.Write("apache.conf", $"""
            {string.Join('\n', modules.Select(module => $"LoadModule {module}_module /usr/lib/apache2/modules/mod_{module}.so"))}
            ServerName localhost
            Listen 127.0.0.1:{port}
            User nobody
            Group nogroup
            PidFile apache.pid
            ErrorLog error.log
            DocumentRoot {_folder.Path}
            {string.Join('\n', sites)}
            """);
        var apache = BackgroundProcess.Start(Tool.Apache.Require(), ["-X", "-d", _folder.Path, "-f", configuration]);
        await apache.WaitUntilAsync("Apache listens", () => TcpProbe.Listens(port));
        return apache;
    }
}
