using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Traffic;

/// <summary>What the authorities of each program's own system change, and what they must not.</summary>
public sealed class SystemAuthoritiesTests
{
    [Theory(Timeout = 180_000)]
    [InlineData("SSL_CERT_FILE")]
    [InlineData("SSL_CERT_DIR")]
    public async Task Agent_WithACaFile_TrustsTheSystemForAServiceThatIsAddedLater_AndNobodyElse(string variable)
    {
        using var folder = new TempFolder();
        using var system = new TempFolder();
        var vendor = new TestAuthority("vendor");
        var corporate = new TestAuthority("corporate");
        var (own, client) = (vendor.Issue("localhost").WriteTo(folder), corporate.Issue("agent").WriteTo(folder));
        var bundle = system.Write("bundle.pem", await ReadAsync(corporate.WriteTo(folder)));
        await using var known = await NginxService.StartAsync(
            $"ssl_verify_client optional; ssl_client_certificate {corporate.WriteTo(folder)}; return 200 known$ssl_client_s_dn;", tls: corporate.Issue("erp").WriteTo(folder));
        await using var unknown = await NginxService.StartAsync("return 200 unknown;", tls: own);
        await using var server = await ServerProcess.StartAsync("--upstream.tls.certificate-file", own.Certificate, "--upstream.tls.key-file", own.Key);
        var endpoints = folder.Write("endpoints.yaml", "endpoints: []");
        var place = variable == "SSL_CERT_DIR" ? system.Path : bundle;
        var surroundings = new Surroundings { Environment = new Dictionary<string, string> { [variable] = place } };
        await using var agent = AgentProcess.Launch(
            server.Upstream, $"first/{Ports.Free()}", surroundings, "--server-tls.ca-file", vendor.WriteTo(folder), "--endpoints-file", endpoints);
        await agent.Process.WaitForLogAsync("Registered");

        File.Move(
            folder.Write("next.yaml", $"""
                endpoints:
                - known/https://127.0.0.1:{known.Port}
                - shown/https://127.0.0.1:{known.Port}?client-certificate={client.Certificate}&client-key={client.Key}
                - unknown/https://127.0.0.1:{unknown.Port}?health=tcp&health-interval=200ms&health-timeout=20s
                """),
            endpoints,
            overwrite: true);

        await AnswersAsync("known", "known");
        await AnswersAsync("shown", "knownCN=agent");
        await agent.Process.WaitForLogAsync("its certificate is not trusted");

        // As update-ca-certificates does it.
        File.Move(folder.Write("next.pem", await ReadAsync(corporate.WriteTo(folder)) + await ReadAsync(vendor.WriteTo(folder))), bundle, overwrite: true);
        await AnswersAsync("unknown", "unknown");

        Task AnswersAsync(string id, string text) => agent.Process.WaitUntilAsync(
            $"{id} answers", async _ => (await Curl.RunAsync(["-H", $"x-pico-endpoint: {id}", $"{server.Proxy}"])).Text == text);
    }

    [Fact(Timeout = 120_000)]
    public async Task Agent_WithACaFile_TakesAnIssuerThatTheServerDoesNotSend_FromTheSystem()
    {
        using var folder = new TempFolder();
        var (root, issuer) = (new TestAuthority("root"), new TestAuthority("issuer"));
        var own = issuer.Issue("localhost").WriteTo(folder);
        var signed = folder.Write("system", root.CrossSign(issuer).ExportCertificatePem());
        var system = new Surroundings { Environment = new Dictionary<string, string> { ["SSL_CERT_FILE"] = signed } };
        await using var server = await ServerProcess.StartAsync("--upstream.tls.certificate-file", own.Certificate, "--upstream.tls.key-file", own.Key);

        await using var agent = AgentProcess.Launch(server.Upstream, $"web/{Ports.Free()}", system, "--server-tls.ca-file", root.WriteTo(folder));

        await agent.Process.WaitForLogAsync("Registered");
    }

    [Fact(Timeout = 120_000)]
    public async Task Server_WhoseSystemTrustsTheNewRoot_StillSendsItsCrossSignedCertificate()
    {
        using var folder = new TempFolder();
        var (old, root) = (new TestAuthority("old"), new TestAuthority("new"));
        var own = root.Issue("localhost").WriteTo(folder);
        var chain = folder.Write("chain.pem", await ReadAsync(own.Certificate) + old.CrossSign(root).ExportCertificatePem());
        await using var server = ServerProcess.Launch(
            ServerAddresses.Free([]),
            new() { Environment = new Dictionary<string, string> { ["SSL_CERT_FILE"] = root.WriteTo(folder) } },
            "--cluster.bind-addr", "127.0.0.1:0", "--upstream.tls.certificate-file", chain, "--upstream.tls.key-file", own.Key);
        await server.WaitUntilReadyAsync();

        var shown = await Command.RunAsync(Tool.OpenSsl, "s_client", "-connect", server.Upstream.Authority, "-CAfile", old.WriteTo(folder));

        Assert.Contains("Verify return code: 0 (ok)", shown.Text, StringComparison.Ordinal);
    }

    private static Task<string> ReadAsync(string file) => File.ReadAllTextAsync(file, TestContext.Current.CancellationToken);
}
