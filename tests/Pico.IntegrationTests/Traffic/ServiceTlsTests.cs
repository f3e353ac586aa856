using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>Services with TLS of their own: HTTP/2, an issuing authority in the CA file, and older cipher suites.</summary>
public sealed class ServiceTlsTests(SharedServer shared)
{
    [Fact(Timeout = 120_000)]
    public async Task Etcd_WithTlsBelowAnIssuingAuthority_AnswersGrpc()
    {
        var program = new Tool("etcd", "etcd-server").Require();
        using var folder = new TempFolder();
        var issuing = new TestAuthority("issuing", new TestAuthority("root"));
        var files = issuing.Issue("etcd.example").WriteTo(folder);
        var (port, peer) = (Ports.Free(), $"http://127.0.0.1:{Ports.Free()}");
        await using var etcd = BackgroundProcess.Start(program,
        [
            "--data-dir", folder.File("data"), "--cert-file", files.Certificate, "--key-file", files.Key, "--enable-grpc-gateway=false",
            "--listen-client-urls", $"https://127.0.0.1:{port}", "--advertise-client-urls", $"https://127.0.0.1:{port}",
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", $"default={peer}",
        ]);
        await etcd.WaitUntilAsync("etcd listens", () => TcpProbe.Listens(port));
        var server = await shared.StartedAsync();
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"etcd-tls/h2://127.0.0.1:{port}?ca={issuing.WriteTo(folder)}&health=tcp");

        var answer = await Curl.RunAsync(
            [
                "--http2-prior-knowledge", "-H", "x-pico-endpoint: etcd-tls", "-H", "content-type: application/grpc", "-H", "te: trailers",
                "--data-binary", "@-", $"{server.Proxy}grpc.health.v1.Health/Check",
            ],
            input => input.WriteAsync(new byte[5]).AsTask());

        Assert.Equal(["0"], answer.Succeeded().Header("grpc-status"));
        Assert.Equal([0, 0, 0, 0, 2, 8, 1], answer.Body); // one message: SERVING
    }

    [Fact(Timeout = 120_000)]
    public async Task Nginx_WithOnlyAnOlderCipherSuite_IsReachedWithTheSettingThatTheLogNames()
    {
        using var folder = new TempFolder();
        var files = TestCertificate.WriteSelfSigned(folder, "old.example");
        await using var nginx = await NginxService.StartAsync("ssl_protocols TLSv1.2; ssl_ciphers ECDHE-ECDSA-AES128-SHA; return 200 $ssl_cipher;", tls: files);
        var server = await shared.StartedAsync();
        var address = $"https://127.0.0.1:{nginx.Port}?ca={files.Certificate}";

        await using var agent = AgentProcess.Launch(server.Upstream, $"old-strict/{address}&health=tcp,old-legacy/{address}&ciphers=legacy");

        await agent.Process.WaitForLogAsync("support only older cipher suites: add ?ciphers=legacy");
        await agent.Process.WaitForLogAsync("Registered old-legacy");
        Assert.Equal("ECDHE-ECDSA-AES128-SHA", (await Curl.RunAsync(["-H", "x-pico-endpoint: old-legacy", $"{server.Proxy}"])).Succeeded().Text);
    }

    [Fact(Timeout = 120_000)]
    public async Task Kestrel_WhichComparesTheSchemeWithItsTransport_TakesEveryMethod()
    {
        using var folder = new TempFolder();
        var files = TestCertificate.WriteSelfSigned(folder, "rpc.example");
        var port = Ports.Free();
        await using var service = await StartKestrelAsync(port, files);
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), Surroundings.Here, "--cluster.bind-addr", "127.0.0.1:0");
        await server.WaitUntilReadyAsync();
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"rpc/h2://127.0.0.1:{port}?ca={files.Certificate}", "--connections", "1");
        var body = new string('x', 300_000);
        var upload = folder.Write("body", body);

        foreach (var method in (string[])["POST", "PUT", "GET", "PROPFIND"])
        {
            var answer = await Curl.RunAsync(["-X", method, "-H", "x-pico-endpoint: rpc", "--data-binary", $"@{upload}", $"{server.Proxy}"]);

            Assert.Equal($"{method} https HTTP/2 {body}", answer.Succeeded().Text);
        }
    }

    private static Task<WebService> StartKestrelAsync(int port, CertificateFiles files)
    {
        var certificate = X509Certificate2.CreateFromPemFile(files.Certificate, files.Key);
        var options = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(certificate, null, offline: true),
            ApplicationProtocols = [SslApplicationProtocol.Http2],
        };
        return WebService.StartAsync(
            app => app.Run(async context =>
            {
                using var reader = new StreamReader(context.Request.Body);
                var body = await reader.ReadToEndAsync();
                await context.Response.WriteAsync($"{context.Request.Method} {context.Request.Scheme} {context.Request.Protocol} {body}");
            }),
            services: services => services.Configure<KestrelServerOptions>(kestrel => kestrel.Listen(
                IPAddress.Loopback, port, listen => listen.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = _ => new(options) }))));
    }
}
