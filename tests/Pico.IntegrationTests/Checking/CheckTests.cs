using Pico.AgentCommands;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Checking;

/// <summary><c>pico-agent check</c> against a real server, with each fault that an administrator meets.</summary>
public sealed class CheckTests(CheckTests.Vendor vendor) : IClassFixture<CheckTests.Vendor>
{
    private static string NativeAgent =>
        PicoProgram.NativeAgent ?? throw Tool.Lacking("This test needs the native agent: make publish-agent, and set PICO_TEST_AGENT_BINARY.");

    [Fact]
    public async Task Check_WithNothingWrong_PassesEachStep_AndShowsNoSecret()
    {
        await using var proxy = await TinyProxyService.StartAsync();

        var (exitCode, text) = await CheckAsync("--http-proxy", proxy.Url);

        Assert.True(exitCode == 0, text);
        Assert.Equal(
            ["name", "TCP", "proxy", "TLS", "WebSocket", "credential", "packets", "permission", "service"],
            text.Split('\n').Where(line => line.StartsWith("ok ", StringComparison.Ordinal)).Select(line => line[8..20].Trim()));
        Assert.Contains("issued by CN=vendor-authority", text, StringComparison.Ordinal);
        Assert.Matches(@"\nnote +service +acme-web: the service at 127\S+ will treat the vendor as a local user", text);
        Assert.DoesNotContain(TinyProxyService.Password, text, StringComparison.Ordinal);
        Assert.DoesNotContain(vendor.Secret, text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("n", 1, "nothing was checked")]
    [InlineData("y", 0, "accepted by the server")]
    public async Task Check_OfAFileThatNamesATokenFile_AsksAtATerminal_BeforeItConnects(string answer, int exitCode, string outcome)
    {
        using var folder = new TempFolder();
        var login = folder.Write("login", vendor.Secret);
        var config = (await File.ReadAllTextAsync(vendor.File)).Replace($"token: {vendor.Secret}", $"token-file: {login}", StringComparison.Ordinal);
        var check = $"{NativeAgent} check --config {folder.Write("acme.yaml", config)}";

        var result = await Command.RunAsync(Tool.Bash, "-c", $"echo {answer} | script -qec '{check}' /dev/null");

        Assert.True(result.ExitCode == exitCode && result.Text.Contains(outcome, StringComparison.Ordinal), result.Text);
        Assert.Contains($"the content of {login} is sent to {vendor.Server.Upstream.GetLeftPart(UriPartial.Authority)}", result.Text, StringComparison.Ordinal);
        Assert.Equal(answer == "y", result.Text.Contains("accepts connections", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Check_WithAnUnknownName_NamesThatStep()
    {
        var program = NativeAgent;
        await using var site = await Site.CreateAsync();

        var result = await site.RunAsync($"{program} check web/4000 --server wss://agents.example.com");

        AssertFails((result.ExitCode, result.Text), "name", "agents.example.com cannot be resolved", "this machine can resolve agents.example.com");
    }

    [Fact]
    public async Task Check_WithAClosedPort_NamesThatStep()
    {
        var port = Ports.Free();

        AssertFails(await CheckAsync("--server", $"wss://127.0.0.1:{port}"), "TCP", "Connection refused", $"Allow outbound TCP to 127.0.0.1, port {port}");
    }

    [Fact]
    public async Task Check_WithAProxyThatWantsAPassword_NamesThatStep()
    {
        await using var proxy = await TinyProxyService.StartAsync();

        AssertFails(await CheckAsync("--http-proxy", $"http://127.0.0.1:{proxy.Port}"), "proxy", "requires a username and password", "http://USER:PASSWORD@");
    }

    [Fact]
    public async Task Check_BehindTlsInspection_NamesTheIssuer()
    {
        using var folder = new TempFolder();
        var authority = new TestAuthority("corp-firewall");
        await using var firewall = await NginxService.StartAsync(vendor.PassOn, tls: authority.Issue("localhost").WriteTo(folder));

        AssertFails(
            await CheckAsync("--server", $"wss://127.0.0.1:{firewall.Port}"), "TLS", "",
            "issued by CN=corp-firewall. If that is your firewall or proxy, it inspects TLS");
    }

    [Theory]
    [InlineData(-700)]
    [InlineData(700)]
    public async Task Check_WhenClockAndCertificateDisagree_PrintsBoth_AndDoesNotBlameTheFirewall(int daysLeft)
    {
        using var folder = new TempFolder();
        var options = EndingCertificate.Options(folder, "upstream", daysLeft);
        await using var server = await ServerProcess.StartAsync(options);

        var result = await CheckAsync("--server", $"wss://127.0.0.1:{server.Upstream.Port}", "--server-tls.ca-file", options[1]);

        AssertFails(result, "TLS", "has expired, or is not valid yet", "If that is wrong, set the clock.");
        Assert.Matches(@"valid from 20\S+ to 20\S+\. This machine's clock shows 20", result.Text);
        Assert.DoesNotContain("firewall", result.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_BehindAProxyThatRemovesUpgrade_NamesThatStep()
    {
        await using var proxy = await NginxService.StartAsync(vendor.PassOn, tls: vendor.Certificate);

        AssertFails(await CheckAsync("--server", $"wss://127.0.0.1:{proxy.Port}"), "WebSocket", "without its Upgrade header", "Allow WebSockets");
    }

    [Fact]
    public async Task Check_WithAWrongSecret_NamesThatStep() =>
        AssertFails(
            await CheckAsync("--token", CustomerSecret.Create()), "credential", "is not in any PicoCustomer", "Ask the server's operator for a new file");

    [Fact]
    public async Task Check_OfASuspendedCustomer_SaysThatNothingIsWrongHere() =>
        AssertFails(await CheckAsync("--token", vendor.SuspendedSecret), "credential", "globex is suspended", "Nothing is wrong on this machine");

    [Fact]
    public async Task Check_WithAnIdThatIsNotPermitted_NamesIt_AndPassesTheOthers()
    {
        var result = await CheckAsync("--endpoints", $"acme-web/{vendor.Service.Port},acme-wiki/{vendor.Service.Port}");

        AssertFails(result, "permission", "acme-wiki: ", "ask the server's operator to permit it");
        Assert.Contains("acme-web can be registered", result.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_WithAServiceThatIsDown_NamesIt() =>
        AssertFails(await CheckAsync("--endpoints", $"acme-web/127.0.0.1:{Ports.Free()}"), "service", "Connection refused", "Start the service");

    [Theory]
    [InlineData("--server-connect-timeout=1m", "TLS", "injector.agent.config.server-tls.ca ")]
    [InlineData("--http-proxy=http://127.0.0.1:PORT", "TCP", "injector.agent.config.http-proxy")]
    public async Task Check_InHelmTest_NamesTheChartsValues(string flag, string step, string value)
    {
        var pod = new Dictionary<string, string> { ["KUBERNETES_SERVICE_HOST"] = "127.0.0.1" };
        var option = flag.Replace("PORT", $"{Ports.Free()}", StringComparison.Ordinal);
        var check = $"{NativeAgent} check --server={vendor.Server.Upstream} --endpoints-file=/dev/null {option}";

        var result = await new Command(Tool.Bash, "-c", check) { Environment = pod }.RunAsync();

        AssertFails((result.ExitCode, result.Text), step, "", value);
        Assert.DoesNotMatch("the file|--|hotel", result.Text);
    }

    private static void AssertFails((int ExitCode, string Text) result, string step, string finding, string remedy)
    {
        var lines = result.Text.Split('\n');
        var first = Array.FindIndex(lines, line => line.StartsWith("FAILED", StringComparison.Ordinal));
        Assert.True(result.ExitCode == 1 && first >= 0 && lines[first][8..20].Trim() == step, result.Text);
        Assert.True(lines[first].Contains(finding, StringComparison.Ordinal) && lines[first + 1].Contains(remedy, StringComparison.Ordinal), result.Text);
    }

    /// <summary>Checks a file with which all is well, but for <paramref name="flags"/>.</summary>
    private async Task<(int ExitCode, string Text)> CheckAsync(params string[] flags)
    {
        using var output = new StringWriter();
        var exitCode = await AgentVerbs.CreateProgram().RunAsync(
            ["check", "--config", vendor.File, .. flags], new Dictionary<string, string>(), output, output, TimeProvider.System);
        return (exitCode, output.ToString());
    }

    /// <summary>A server with TLS and two customers, and the file and the service of one of them.</summary>
    public sealed class Vendor : IAsyncLifetime
    {
        private readonly TempFolder _folder = new();

        internal string Secret { get; } = CustomerSecret.Create();

        internal string SuspendedSecret { get; } = CustomerSecret.Create();

        internal RawService Service { get; } = RawService.Answering("HTTP/1.1 204 No Content\r\n\r\n");

        internal CertificateFiles Certificate { get; private set; } = null!;

        internal ServerProcess Server { get; private set; } = null!;

        internal string File => _folder.File("acme.yaml");

        /// <summary>Has nginx pass requests on to the server, which by default it does without their <c>Upgrade</c>.</summary>
        internal string PassOn => $"location / {{ proxy_pass https://{Server.Upstream.Authority}; proxy_http_version 1.1; }}";

        public async ValueTask InitializeAsync()
        {
            var authority = new TestAuthority("vendor-authority");
            Certificate = authority.Issue("localhost").WriteTo(_folder);
            var customers = Fixtures.Customers.Record("acme", Secret, ["web"]) + Fixtures.Customers.Record("globex", SuspendedSecret, ["web"], isSuspended: true);
            Server = await ServerProcess.StartAsync(
                "--upstream.auth.customers-file", _folder.Write("customers.yaml", customers),
                "--upstream.tls.certificate-file", Certificate.Certificate, "--upstream.tls.key-file", Certificate.Key);
            _folder.Write("acme.yaml", $"""
                server: {Server.Upstream}
                server-tls.ca-file: {authority.WriteTo(_folder)}
                server-connect-timeout: 1m
                service-connect-timeout: 1m
                token: {Secret}
                endpoints: [acme-web/127.0.0.1:{Service.Port}]
                """);
        }

        public async ValueTask DisposeAsync()
        {
            await Server.DisposeAsync();
            await Service.DisposeAsync();
            _folder.Dispose();
        }
    }
}
