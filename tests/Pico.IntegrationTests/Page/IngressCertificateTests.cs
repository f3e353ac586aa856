using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>Behind an ingress that ends TLS, only the agents see the certificate.</summary>
public sealed class IngressCertificateTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Certificate_ThatOnlyAnAgentSees_IsAProblem_UntilTheAgentSeesItsSuccessor()
    {
        using var folder = new TempFolder();
        using X509Certificate2 ending = Make(days: 5), renewed = Make(days: 90);
        var authorities = folder.Write("ca.pem", $"{ending.ExportCertificatePem()}\n{renewed.ExportCertificatePem()}");
        await using var server = await ServerProcess.StartAsync();
        using var ingress = new TcpListener(IPAddress.Loopback, 0);
        ingress.Start();
        await using var agent = AgentProcess.Launch(new($"wss://{ingress.LocalEndpoint}"), "web/9", "--connections", "1", "--server-tls.ca-file", authorities);

        await ServeUntilAsync(ending, "certificate ingress warning");
        Assert.Matches("""pico_certificate_remaining_seconds\{[^}]*port="ingress"\} 4\d{5}\s""", await Readiness.GetAsync(new(server.Admin, "/metrics")));

        await ServeUntilAsync(renewed, "");

        // The ingress cuts its connections at the end, as in a reload.
        async Task ServeUntilAsync(X509Certificate2 certificate, string problems)
        {
            using var stop = new CancellationTokenSource();
            var serving = ServeAsync(ingress, certificate, server.Upstream.Port, stop.Token);
            await Eventually.TrueAsync($"the problems are '{problems}'", Patience, async _ => await ProblemsAsync(server) == problems);
            await stop.CancelAsync();
            await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task<string> ProblemsAsync(ServerProcess server)
    {
        var problems = JsonNode.Parse(await Readiness.GetAsync(new(server.Admin, "/status?scope=cluster")))!["cluster"]!["problems"]!.AsArray();
        return string.Concat(problems.Where(p => (string?)p!["kind"] == "certificate").Select(p => $"{p!["kind"]} {p["name"]} {p["state"]}"));
    }

    private static X509Certificate2 Make(int days)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (request, names) = (new CertificateRequest($"CN=ingress-{days}", key, HashAlgorithmName.SHA256), new SubjectAlternativeNameBuilder());
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        return request.CreateSelfSigned(TimeProvider.System.GetUtcNow().AddDays(-1), TimeProvider.System.GetUtcNow().AddDays(days));
    }

    private static async Task ServeAsync(TcpListener ingress, X509Certificate2 certificate, int port, CancellationToken cancellationToken)
    {
        while (true)
            _ = RelayAsync(await ingress.AcceptTcpClientAsync(cancellationToken), certificate, port, cancellationToken);
    }

    private static async Task RelayAsync(TcpClient agent, X509Certificate2 certificate, int port, CancellationToken cancellationToken)
    {
        using var node = new TcpClient();
        await using var tls = new SslStream(agent.GetStream());
        var context = SslStreamCertificateContext.Create(certificate, additionalCertificates: null, offline: true);
        await tls.AuthenticateAsServerAsync(new() { ServerCertificateContext = context, AllowTlsResume = false }, cancellationToken);
        await node.ConnectAsync(IPAddress.Loopback, port, cancellationToken);
        await Task.WhenAny(tls.CopyToAsync(node.GetStream(), cancellationToken), node.GetStream().CopyToAsync(tls, cancellationToken));
    }
}
