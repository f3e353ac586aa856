using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cli;

/// <summary><c>pico check</c> against servers that work, and that do not.</summary>
public sealed class CheckTests(SharedServer shared)
{
    [Fact]
    public async Task Check_OfARunningServer_SendsItsRequestsAllTheWay()
    {
        var server = await shared.StartedAsync();

        var check = await PicoProgram.RunAsync("check", "--server", $"{server.Upstream}", "--proxy", $"{server.Proxy}", "--requests", "3", "--endpoint", "my-check");

        Assert.Contains("3 requests to the endpoint my-check succeeded", check.Succeeded().Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_OfAServerThatNoAgentReaches_SaysWhatTheProxyAnswered()
    {
        var server = await shared.StartedAsync();

        var check = await PicoProgram.RunAsync("check", "--server", $"ws://localhost:{Ports.Free()}", "--proxy", $"{server.Proxy}", "--timeout", "10s");

        Assert.Equal(1, check.ExitCode);
        Assert.Contains("did not complete 10 consecutive requests ", check.Error, StringComparison.Ordinal);
        Assert.Contains("no_available_upstreams", check.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_OfPortsWithTls_ObeysEachOfItsTlsOptions_AtBothPorts()
    {
        using var folder = new TempFolder();
        var agents = TestCertificate.WriteSelfSigned(folder, "agents.example.com");
        var clients = TestCertificate.WriteSelfSigned(folder, "pico.example.com");
        var own = TestCertificate.WriteSelfSigned(folder, "checker");
        var authorities = folder.Write("ca.pem", await File.ReadAllTextAsync(agents.Certificate) + await File.ReadAllTextAsync(clients.Certificate));
        await using var server = await ServerProcess.StartAsync([.. Tls("upstream", agents), .. Tls("proxy", clients)]);
        // Neither certificate bears the name localhost.
        string[] ports = ["--server", $"wss://localhost:{server.Upstream.Port}", "--proxy", $"https://localhost:{server.Proxy.Port}", "--requests", "1"];
        string[] login = ["--server-tls.certificate-file", own.Certificate, "--server-tls.key-file", own.Key];
        string[] trust = ["--server-tls.ca-file", authorities, "--server-tls.server-name", "agents.example.com"];

        (await PicoProgram.RunAsync("check", [.. ports, .. login, .. trust, "--proxy-server-name", "pico.example.com", "--timeout", "1m"])).Succeeded();
        (await PicoProgram.RunAsync("check", [.. ports, .. login, "--server-tls.insecure", "--timeout", "1m"])).Succeeded();
        var oneName = await PicoProgram.RunAsync("check", [.. ports, .. login, .. trust, "--timeout", "10s"]);
        string[] ofProxy = ["--server-tls.ca-file", authorities, "--server-tls.server-name", "pico.example.com"];
        var bench = await PicoProgram.RunAsync("bench", ["nobody", "--server", ports[3], .. login, .. ofProxy, "--duration", "1s"]);

        Assert.Equal(1, oneName.ExitCode);
        Assert.Contains("Last result: its certificate does not match agents.example.com", oneName.Error, StringComparison.Ordinal);
        Assert.Contains("no_available_upstreams", bench.Text + bench.Error, StringComparison.Ordinal);

        string[] Tls(string port, CertificateFiles files) =>
            [$"--{port}.tls.certificate-file", files.Certificate, $"--{port}.tls.key-file", files.Key, $"--{port}.tls.client-ca-file", own.Certificate];
    }

    [Fact]
    public async Task Check_OfAPortThatWantsAToken_PassesWithOne_AndElseSaysAtOnceWhatItNeeds()
    {
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("key");
        await using var server = await ServerProcess.StartAsync("--proxy.auth.public-key-files", folder.Write("clients.pub", TokenIssuer.Pem(issuer)));
        string[] options = ["--server", $"{server.Upstream}", "--proxy", $"{server.Proxy}", "--requests", "1", "--timeout", "1h"];

        (await PicoProgram.RunAsync("check", [.. options, .. Token(TimeSpan.FromHours(1), "pico-check")])).Succeeded();
        await AssertRefusedAsync([], "unauthorized");
        await AssertRefusedAsync(Token(TimeSpan.FromHours(1), "another"), "endpoint_not_permitted");
        await AssertRefusedAsync(Token(TimeSpan.FromHours(-1), "pico-check"), "token_expired");

        string[] Token(TimeSpan lifetime, string endpoint) => ["--client-token-file", folder.Write("token", issuer.Mint(lifetime, endpoint))];

        async Task AssertRefusedAsync(string[] token, string code)
        {
            var check = await PicoProgram.RunAsync("check", [.. options, .. token]);
            Assert.Equal(1, check.ExitCode);
            Assert.Matches($"(?s)--client-token-file.*endpoint pico-check.*tests.clientTokenSecret.*{code}", check.Error);
        }
    }
}
