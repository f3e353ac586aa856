using Pico.Configuration.Loading;
using Pico.IntegrationTests.Docs;
using Pico.IntegrationTests.Fixtures;
using Pico.Model.Customers;

namespace Pico.IntegrationTests.ClientProxy;

/// <summary>
/// A vendor with a private CA invites a customer, and then follows the client proxy's guide as it is printed. A customers file takes the place of Kubernetes.
/// <c>RemoteServiceTests</c> of Pico.ClusterTests gives the same command to a real cluster.
/// </summary>
public sealed class OpeningTheClientProxyTests
{
    // The shell keeps what kubectl would: "get" prints the record, and "apply" replaces it.
    private const string Prelude = """
        set -eo pipefail
        kubectl() { if [ "$1" = get ]; then cat customers.yaml; else cat >applied && mv applied customers.yaml; fi; }

        """;

    [Fact(Timeout = 300_000)]
    public async Task Guide_AsPrinted_GivesTheProxyNoService_AndKeepsTheCustomersSecretAndAuthority()
    {
        await using var site = await Site.CreateAsync("127.0.0.1 agents.example.com pico-proxy.pico\n10.2.0.5 wiki.corp", "10.2.0.5");
        var tls = TestCertificate.WriteSelfSigned(site.Folder, "agents.example.com");
        var invite = DocumentedCommand.Of("docs/connect-a-customer.md").Last(command => command.Text.StartsWith("pico invite", StringComparison.Ordinal));
        await RunAsync(site, invite.Text.Replace(" --out", $" --ca-file {tls.Certificate} --out", StringComparison.Ordinal));
        var (invited, file) = (ReadRecord(site), await File.ReadAllTextAsync(site.Folder.File("acme.yaml"), TestContext.Current.CancellationToken));

        var said = (await RunAsync(site, Guide.Script("Add a proxy endpoint"))).Error;

        var record = ReadRecord(site);
        Assert.Equal(["acme-db 5432 False", "acme-net  False"], record.Endpoints.Select(entry => $"{entry.Id} {entry.Port} {entry.IsPublic}"));
        Assert.Equal(Assert.Single(invited.Credentials), Assert.Single(record.Credentials));
        var lines = Guide.Blocks("Add a proxy endpoint", "yaml")[0].Split('\n', 2)[1];
        Assert.EndsWith(lines, said, StringComparison.Ordinal);

        await RunAsync(site, Guide.Blocks("Create the client signing key", page: "tokens.md")[0]);
        await site.StartAsync(
            "",
            [
                .. PicoProgram.Pico, .. Guide.Blocks("Enable client authentication")[^1].Trim().Split(' ')[1..], "--cluster.bind-addr", "127.0.0.1:0",
                "--upstream.auth.customers-file", "customers.yaml", "--upstream.bind-addr", ":443",
                "--upstream.tls.certificate-file", tls.Certificate, "--upstream.tls.key-file", tls.Key,
            ]);
        site.Folder.Write("wiki/index.html", "wiki of acme");
        await site.StartAsync("Serving", Tool.Python.Require(), "-u", "-m", "http.server", "80", "--bind", "10.2.0.5", "--directory", "wiki");
        var agent = await site.StartAgentAsync(file.Replace("endpoints:\n", $"endpoints:\n{lines}", StringComparison.Ordinal));
        await agent.WaitForLogAsync("Registered acme-net");

        Assert.Equal("wiki of acme", (await RunAsync(site, Guide.Script("Give a job a token"))).Text);
        Assert.NotEqual(0, (await site.RunAsync("curl --fail -x socks5h://pico-proxy.pico:8000 http://wiki.corp")).ExitCode);
    }

    private static async Task<CommandResult> RunAsync(Site site, string script) =>
        (await site.RunAsync($"{Prelude}pico() {{ {string.Join(' ', PicoProgram.Pico)} \"$@\"; }}\n{script}")).Succeeded();

    private static Customer ReadRecord(Site site) =>
        Assert.Single(CustomerDocuments.Read(YamlDocuments.Read(File.ReadAllText(site.Folder.File("customers.yaml")))));
}
