using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Pico.AgentCommands;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Checking;

/// <summary>What <c>check</c> says of certificates and CA files that are wrong.</summary>
public sealed class CertificateCheckTests : IAsyncDisposable
{
    private static readonly TimeSpan StartPatience = BackgroundProcess.StartPatience;

    private readonly TempFolder _folder = new();
    private readonly RawService _service = RawService.Answering("HTTP/1.1 204 No Content\r\n\r\n");
    private readonly TestAuthority _root = new("root");
    private readonly CertificateFiles _own;

    public CertificateCheckTests() => _own = _root.Issue("localhost").WriteTo(_folder);

    public async ValueTask DisposeAsync()
    {
        await _service.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task ClientCertificate_ThatIsRefused_IsNamedAtBothEnds()
    {
        await using var server = await StartServerAsync(_own, "--upstream.tls.client-ca-file", _root.WriteTo(_folder));
        var forServers = _root.Issue("acme", forClients: false).WriteTo(_folder);
        var stranger = new TestAuthority("other").Issue("globex").WriteTo(_folder);

        foreach (var (shown, reason) in new (CertificateFiles?, string)[]
        {
            (null, "requires a client certificate, but the client did not present one"),
            (forServers, "presented CN=acme, but its certificate is not valid for this use: the certificate or its issuer lacks the clientAuth usage"),
            (stranger, "presented CN=globex, but its certificate is not trusted"),
        })
        {
            string[] flags = shown is null ? [] : ["--server-tls.certificate-file", shown.Certificate, "--server-tls.key-file", shown.Key];
            AssertFails(await CheckAsync(server.Upstream.Port, _root.WriteTo(_folder), flags), reason, "Get a valid client certificate");
            await server.Process.WaitForLogAsync(reason);
        }
    }

    [Fact]
    public async Task ClientCertificate_ThatAPortRefusesWithoutAWord_IsNamedByItsFlaw()
    {
        await using var server = await StartServerAsync(
            _own, "--proxy.tls.certificate-file", _own.Certificate, "--proxy.tls.key-file", _own.Key, "--proxy.tls.client-ca-file", _root.WriteTo(_folder));
        var shown = _root.Issue("acme", forClients: false).WriteTo(_folder);

        var text = await CheckAsync(server.Proxy.Port, _root.WriteTo(_folder), "--server-tls.certificate-file", shown.Certificate, "--server-tls.key-file", shown.Key);

        AssertFails(text, "acme.pem lacks the clientAuth extended key usage", "Get a valid client certificate");
    }

    [Fact]
    public async Task CaFileOrName_ThatIsWrong_IsNotBlamedOnTheFirewall()
    {
        await using var server = await StartServerAsync(_own);
        var other = await File.ReadAllTextAsync(new TestAuthority("other").WriteTo(_folder), TestContext.Current.CancellationToken);
        var trusted = (await Command.RunAsync(Tool.OpenSsl, "x509", "-in", _root.WriteTo(_folder), "-addtrust", "serverAuth")).Succeeded().Text;
        var pkcs7 = (await Command.RunAsync(Tool.OpenSsl, "crl2pkcs7", "-nocrl", "-certfile", _root.WriteTo(_folder))).Succeeded().Text;

        foreach (var (content, finding) in new[]
        {
            (other + trusted, "(TRUSTED CERTIFICATE) is ignored; convert it with 'openssl x509 -in FILE'"),
            (other + pkcs7, "(PKCS7) is ignored; convert it with 'openssl pkcs7 -print_certs -in FILE'"),
            (trusted, "it is a certificate in OpenSSL's own format"),
            (pkcs7, "it is a PKCS #7 certificate bundle"),
            ("no certificate", "is not a valid PEM certificate file"),
        })
        {
            AssertFails(await CheckAsync(server.Upstream.Port, _folder.Write("bundle.pem", content)), finding, "Correct that file");
        }

        AssertFails(
            await CheckAsync(server.Upstream.Port, _root.WriteTo(_folder), "--server-tls.server-name", "wrong.test"),
            "does not match wrong.test", "The certificate is for localhost.");
    }

    [Fact]
    public async Task Issuer_ThatIsNotSent_AndWhoseAddressIsSilent_IsNamedWithinTheStepsTime()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var issuing = new TestAuthority("issuing", _root);
        await using var server = await StartServerAsync(
            issuing.Issue("lone.test", issuerAddress: $"http://{silent.LocalEndpoint}/issuing.cer").WriteTo(_folder));

        var text = await CheckAsync(server.Upstream.Port, _root.WriteTo(_folder), "--server-connect-timeout", "12s");

        AssertFails(text, "chain is incomplete: it did not send the certificate of \"CN=issuing\"", "configure the full chain");
        await server.Process.WaitForLogAsync("the chain is incomplete");
    }

    [Theory]
    [InlineData("-tls1_2", "")]
    [InlineData("-tls1_3", "")]
    [InlineData("-tls1_3", "&health=/")]
    public async Task Service_ThatWantsAClientCertificate_PassesOnlyWithOneThatItTrusts(string version, string health)
    {
        var port = Ports.Free();
        await using var service = BackgroundProcess.Start(
            Tool.OpenSsl.Require(),
            [
                "s_server", "-accept", $"127.0.0.1:{port}", "-www", version, "-cert", _own.Certificate, "-key", _own.Key,
                "-CAfile", _root.WriteTo(_folder), "-Verify", "2", "-verify_return_error",
            ]);
        await service.WaitUntilAsync("openssl listens", () => TcpProbe.Listens(port));
        var stranger = new TestAuthority("other").Issue("stranger").WriteTo(_folder);
        var address = $"https://127.0.0.1:{port}?ca={_root.WriteTo(_folder)}{health}{(health.Length > 0 ? "&health-timeout=1m" : "")}";

        var text = await CheckAsync(
            Ports.Free(), _root.WriteTo(_folder), "--endpoints", $"good/{address}{Shown(_own)},stranger/{address}{Shown(stranger)},none/{address}");

        Assert.Matches("ok +service +good: ", text);
        Assert.Matches(@"FAILED +service +stranger: .*rejected the client certificate \S+stranger.pem \(unknown CA\)\n +→ Set the endpoint's client-", text);
        Assert.Matches("FAILED +service +none: .*requires? a client certificate", text);

        static string Shown(CertificateFiles files) => $"&client-certificate={files.Certificate}&client-key={files.Key}";
    }

    [Fact]
    [SupportedOSPlatform("linux")]
    public async Task ClientKey_ThatTheAgentMayNotRead_ComesFromTheCopyOfItsUnit()
    {
        await using var service = await NginxService.StartAsync($"ssl_verify_client on; ssl_client_certificate {_root.WriteTo(_folder)}; return 204;", tls: _own);
        var shown = _root.Issue("agent").WriteTo(_folder);
        foreach (var file in (string[])[shown.Certificate, shown.Key])
            File.Copy(file, _folder.File($"tls-{CustomerSecret.Hash(file)[..16]}"));
        File.SetUnixFileMode(shown.Key, UnixFileMode.None);
        string[] command =
        [
            .. Environment.IsPrivilegedProcess ? ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] : Array.Empty<string>(),
            .. PicoProgram.Pico, "agent", "--server", $"ws://127.0.0.1:{Ports.Free()}",
            $"erp/https://127.0.0.1:{service.Port}?ca={_root.WriteTo(_folder)}&health=/&health-timeout=1m&client-certificate={shown.Certificate}&client-key={shown.Key}",
        ];

        await using var without = BackgroundProcess.Start("env", command);
        await using var installed = BackgroundProcess.Start("env", [$"CREDENTIALS_DIRECTORY={_folder.Path}", .. command]);

        await without.WaitUntilAsync("it fails", _ => Task.FromResult(without.Log.Contains("permission denied", StringComparison.Ordinal)), StartPatience);
        await installed.WaitUntilAsync("it passes", _ => Task.FromResult(installed.Log.Contains("is healthy", StringComparison.Ordinal)), StartPatience);
    }

    private static Task<ServerProcess> StartServerAsync(CertificateFiles files, params string[] options) =>
        ServerProcess.StartAsync(["--upstream.tls.certificate-file", files.Certificate, "--upstream.tls.key-file", files.Key, .. options]);

    private static void AssertFails(string text, string finding, string remedy)
    {
        var lines = text.Split('\n').SkipWhile(line => !line.StartsWith("FAILED  TLS", StringComparison.Ordinal)).Take(2).ToArray();
        Assert.True(lines.Length == 2 && lines[0].Contains(finding, StringComparison.Ordinal) && lines[1].Contains(remedy, StringComparison.Ordinal), text);
        Assert.DoesNotContain("firewall", text, StringComparison.Ordinal);
    }

    private async Task<string> CheckAsync(int port, string caFile, params string[] flags)
    {
        var file = _folder.Write("acme.yaml", $"""
            server: wss://127.0.0.1:{port}
            server-tls.ca-file: {caFile}
            server-connect-timeout: 1m
            service-connect-timeout: 1m
            endpoints: [web/127.0.0.1:{_service.Port}]
            """);
        using var output = new StringWriter();
        await AgentVerbs.CreateProgram().RunAsync(["check", "--config", file, .. flags], new Dictionary<string, string>(), output, output, TimeProvider.System);
        return output.ToString();
    }
}
