using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Pico.IntegrationTests.AspNetCore;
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
            var serving = ServeAsync(ingress, () => (certificate, server.Upstream.Port), stop.Token);
            await Eventually.TrueAsync($"the problems are '{problems}'", Patience, async _ => await ProblemsAsync(server) == problems);
            await stop.CancelAsync();
            await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    [Theory]
    [InlineData(13, "")]
    [InlineData(7, "certificate ingress warning")]
    public async Task Certificate_Of45Days_IsAProblem_OnlyInTheLastSixthOfThem(int daysLeft, string problems)
    {
        using var folder = new TempFolder();
        using var certificate = Make(daysLeft, lifetime: 45);
        await using var server = await ServerProcess.StartAsync();
        using var ingress = new TcpListener(IPAddress.Loopback, 0);
        using var stop = new CancellationTokenSource();
        ingress.Start();
        _ = ServeAsync(ingress, () => (certificate, server.Upstream.Port), stop.Token);
        var authority = folder.Write("ca.pem", certificate.ExportCertificatePem());
        await using var agent = AgentProcess.Launch(new($"wss://{ingress.LocalEndpoint}"), "web/9", "--server-tls.ca-file", authority);
        await server.Process.WaitForLogAsync("registered web");

        Assert.Equal(problems, await ProblemsAsync(server));
        Assert.Matches("""warning_period_seconds\{[^}]*port="ingress"\} 64(8000|7999)\s""", await Readiness.GetAsync(new(server.Admin, "/metrics")));
        await stop.CancelAsync();
    }

    [Theory]
    [Slow(OnlyWaits = true)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Renewals_InAnOpenTunnel_KeepTheCertificateReported_AndShowItsSuccessor(bool hasProvider)
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key");
        using X509Certificate2 ending = Make(days: 5), renewed = Make(days: 90);
        string[] options = ["--upstream.auth.jwks-file", folder.Write("jwks.json", TokenIssuer.Jwks(issuer)), "--upstream.auth.clock-skew", "5m"];
        await using var server = await ServerProcess.StartAsync(options);
        await using var other = await ServerProcess.StartAsync(options);
        using var ingress = new TcpListener(IPAddress.Loopback, 0);
        using var stop = new CancellationTokenSource();
        ingress.Start();
        var route = (ending, server.Upstream.Port);
        _ = ServeAsync(ingress, () => route, stop.Token);
        var token = "";
        WriteToken();
        await using var app = new TunneledApp(new($"wss://{ingress.LocalEndpoint}"), pico =>
        {
            pico.Connections = 1;
            pico.CaFile = folder.Write("ca.pem", $"{ending.ExportCertificatePem()}\n{renewed.ExportCertificatePem()}");
            pico.TokenFile = hasProvider ? null : folder.File("token");
            pico.TokenProvider = hasProvider ? _ => new(token) : null;
        });
        await app.StartAsync(_ => { });
        await server.Process.WaitForLogAsync($"registered {app.Id}");

        route = (ending, other.Upstream.Port); // only the open tunnel still leads to the first server
        WriteToken();
        await server.Process.WaitForLogAsync("renewed its tunnel's credential");
        Assert.Equal("certificate ingress warning", await ProblemsAsync(server));
        route = (renewed, other.Upstream.Port);
        WriteToken();

        await Eventually.TrueAsync("the warning is gone", Patience, async _ => await ProblemsAsync(server) == "");
        Assert.Matches("""port="ingress"\} 77\d{5}\s""", await Readiness.GetAsync(new(server.Admin, "/metrics")));
        Assert.DoesNotContain($"registered {app.Id}", other.Process.Log, StringComparison.Ordinal);
        await stop.CancelAsync();

        // A provider is asked every few seconds while its token is valid only by the clock skew.
        void WriteToken()
        {
            token = issuer.Mint(hasProvider ? TimeSpan.Zero : TimeSpan.FromHours(1), "*");
            File.Move(folder.Write("token.new", token), folder.File("token"), overwrite: true);
        }
    }

    private static async Task<string> ProblemsAsync(ServerProcess server)
    {
        var problems = JsonNode.Parse(await Readiness.GetAsync(new(server.Admin, "/status?scope=cluster")))!["cluster"]!["problems"]!.AsArray();
        return string.Concat(problems.Where(p => (string?)p!["kind"] == "certificate").Select(p => $"{p!["kind"]} {p["name"]} {p["state"]}"));
    }

    private static X509Certificate2 Make(int days, int lifetime = 91) => new TestCertificate($"ingress-{days}")
    {
        Hosts = ["127.0.0.1"],
        NotBefore = TestCertificate.InDays(days - lifetime),
        NotAfter = TestCertificate.InDays(days),
    }.Sign();

    private static async Task ServeAsync(TcpListener ingress, Func<(X509Certificate2, int)> route, CancellationToken cancellationToken)
    {
        while (true)
        {
            var agent = await ingress.AcceptTcpClientAsync(cancellationToken);
            var (certificate, port) = route();
            _ = RelayAsync(agent, certificate, port, cancellationToken);
        }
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
