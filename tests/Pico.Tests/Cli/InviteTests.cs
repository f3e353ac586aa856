using System.Text.RegularExpressions;
using Pico.Agent.Endpoints;
using Pico.Configuration.Loading;
using Pico.Core.Customers;
using Pico.Model.Customers;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli;

/// <summary>What <c>pico invite</c> writes is what agents and servers read.</summary>
public sealed class InviteTests : IDisposable
{
    private static readonly string[] Services =
    [
        "db/tcp://10.0.0.5:5432?until=2099-01-31T18:00Z&access=10.0.0.0/8+192.168.0.0/16",
        "web/https://wiki.corp:443?health=/ready%3Ffull&insecure=true&host=local",
        "rpc/h2c://[fd00::1]:5000",
        "net/proxy://?allow=*.mongo.corp:27017+10.2.0.0/24:443",
    ];

    private readonly TempFolder _folder = new();

    private string Out => _folder.File("acme.yaml");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("agent", false)]
    [InlineData("agent", true)]
    [InlineData("compose", false)]
    [InlineData("compose", true)]
    [InlineData("kubernetes", false)]
    [InlineData("kubernetes", true)]
    public async Task File_OfEachForm_ConfiguresTheAgent_AndTheRecordAdmitsIt(string form, bool ownSecret)
    {
        var (record, error) = await InviteAsync([.. Services, "--for", form, "--public", "web", "--from", "*", $"--own-secret={ownSecret}"]);

        var text = await File.ReadAllTextAsync(Out, TestContext.Current.CancellationToken);
        var agent = InvitedAgent.Load(form, text, _folder).Agent;
        Assert.Equal(EndpointSpecParser.Parse(Services.Select(service => $"acme-{service}"), []), agent.Endpoints);
        Assert.Equal(("wss://agents.example.com/", "stdout"), ($"{agent.Servers.Single()}", agent.ConnectionLog));
        Assert.Equal(ownSecret ? [] : [new(CustomerSecret.Hash(agent.Token))], record.Credentials);
        Assert.Equal(ownSecret ? 0 : 1, Regex.Count(text + error, "pico_secret_[0-9a-f]"));
        Assert.Equal(
            ["acme-db TCP 5432 False", "acme-web HTTP 80 True", "acme-rpc H2C 80 False", "acme-net TCP 1080 False"],
            record.Endpoints.Select(e => $"{e.Id} {e.Protocol} {e.Port} {e.IsPublic}"));
        Assert.Matches(@"(?s)^# .*tcp://10.0.0.5:5432 \(as acme-db, until 2099.*\*.mongo.corp:27017.*out to agents.example.com:443.*Install: .*Remove: ", text);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(Out));
    }

    [Fact]
    public async Task Record_AsKubectlPrintsIt_GetsASecondSecret_AndKeepsAllElse()
    {
        var first = new string('a', 64);
        var existing = _folder.Write("record.yaml", $$$"""
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata:
              annotations: {kubectl.kubernetes.io/last-applied-configuration: "{}"}
              labels: {tier: "1"}
              name: acme
              namespace: tunnels
              resourceVersion: "7"
            spec:
              credentials: [{sha256: {{{first}}}}]
              endpoints: [{name: db, protocol: TCP, port: 15432, from: [{podSelector: {matchLabels: {app: etl}} }]}]
            status: {agents: 2}
            """);

        var (exitCode, yaml, _) = await CommandLine.RunAsync("invite", "acme", "--record", existing, "--out", Out, "--expires", "90d");

        Assert.Equal(0, exitCode);
        var secret = (await File.ReadAllTextAsync(Out, TestContext.Current.CancellationToken)).Trim();
        var document = YamlDocuments.Read(yaml).Single();
        var record = CustomerDocuments.Read([document]).Single();
        Assert.Equal([(first, false), (CustomerSecret.Hash(secret), true)], record.Credentials.Select(c => (c.Sha256, c.Expires is not null)));
        Assert.Equal("""{"labels":{"tier":"1"},"name":"acme","namespace":"tunnels"}""", document.Value.GetProperty("metadata").GetRawText());
        Assert.Contains("""15432,"from":[{"podSelector":{"matchLabels":{"app":"etl"}}}]""", document.Value.GetRawText(), StringComparison.Ordinal);
        Assert.False(document.Value.TryGetProperty("status", out _));
        Assert.Contains(CustomerSecret.Hash(secret), (await CommandLine.RunAsync("token", "inspect", "--file", Out)).Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("compose")]
    [InlineData("kubernetes")]
    public async Task Files_OfTwoVendorsForOneCustomer_ShareNoName_AndQuoteNoOddFileName(string form)
    {
        var names = new List<string>();
        foreach (var vendor in new[] { "one.example", "two.example" })
        {
            var path = _folder.File($"acme; {vendor}");
            await CommandLine.RunAsync("invite", "acme", "web/wiki:80", "--server", $"wss://{vendor}", "--for", form, "--own-secret", "--out", path);
            var text = await File.ReadAllTextAsync(path, TestContext.Current.CancellationToken);
            Assert.Matches(@"Save this file as acme.yaml\.(?s:.*) -f acme.yaml", text);
            names.Add(Assert.Single(Regex.Matches(text, "pico-acme(-[0-9a-f]+)?").Select(match => match.Value).Distinct()));
        }

        Assert.NotEqual(names[0], names[1]);
    }

    [Fact]
    public async Task Manifest_BeginsWithItsSecret_AndTheRestHoldsNone()
    {
        await InviteAsync([.. Services, "--for", "kubernetes"]);

        var text = await File.ReadAllTextAsync(Out, TestContext.Current.CancellationToken);
        var rest = text[text.IndexOf("---\n", StringComparison.Ordinal)..];
        Assert.Equal("Secret", $"{YamlDocuments.Read(text)[0].Value.GetProperty("kind")}");
        Assert.DoesNotContain(CustomerSecret.Prefix, rest, StringComparison.Ordinal);
        Assert.Equal(["ConfigMap", "Deployment", "PodDisruptionBudget"], YamlDocuments.Read(rest).Select(document => $"{document.Value.GetProperty("kind")}"));
        Assert.True(InvitedAgent.Load("kubernetes", rest, _folder).Agent is { StrictReadiness: true, Token: "", TokenFile.Length: > 0 });
    }

    [Theory]
    [InlineData("agent", 1, 2, null)]
    [InlineData("agent", 2, 4, "4 tunnels open, two to each of the 2 servers")]
    [InlineData("compose", 3, 6, "6 tunnels open, two to each of the 3 servers")]
    [InlineData("kubernetes", 8, 16, "16 tunnels open, two to each of the 8 servers")]
    [InlineData("agent", 9, 16, "16 tunnels open, which is its limit")]
    public async Task Servers_GetTwoTunnelsEach_UpToTheLimit(string form, int servers, int connections, string? said)
    {
        var list = string.Join(',', Enumerable.Range(1, servers).Select(number => $"wss://region-{number}.example"));

        var (_, _, error) = await CommandLine.RunAsync("invite", "acme", "web/wiki:80", "--server", list, "--for", form, "--out", Out);

        var text = await File.ReadAllTextAsync(Out, TestContext.Current.CancellationToken);
        Assert.Equal(connections, InvitedAgent.Load(form, text, _folder).Agent.Connections);
        Assert.All([text, error], told => Assert.Equal(said is not null, told.Contains($"The agent keeps {said}", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Hash_ThatTheCustomerSends_IsAddedWithoutAFile()
    {
        var hash = CustomerSecret.Hash(CustomerSecret.Create());
        var (_, invited, _) = await CommandLine.RunAsync("invite", "acme", "web/4000", "--server", "wss://a.example", "--own-secret", "--out", Out);

        var (_, yaml, error) = await CommandLine.RunAsync("invite", "acme", "--record", _folder.Write("record.yaml", invited), "--sha256", hash);

        var record = CustomerDocuments.Read(YamlDocuments.Read(yaml)).Single();
        Assert.Equal((hash, "acme-web"), (record.Credentials.Single().Sha256, record.Endpoints.Single().Id));
        Assert.DoesNotContain("secret", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("acme --server wss://a.example", "list the customer's services")]
    [InlineData("acme web/4000", "specify the upstream port")]
    [InlineData("Acme web/4000 --server wss://a.example", "lowercase letters")]
    [InlineData("acme my-web/4000 --server wss://a.example", "without hyphens")]
    [InlineData("acme web/4000 --server wss://a.example --public db", "'db' does not match the name of any endpoint")]
    [InlineData("acme web/4000 --server wss://a.example --for kubernetes", "the agent's own pod")]
    [InlineData("acme web/4000 --server wss://a.example --record /dev/null", "has no PicoCustomer named acme")]
    [InlineData("acme web/4000 --server wss://a.example pico_secret_0123456789abcdef", "unexpected argument")]
    public async Task Mistake_IsNamed_AndNeitherFileNorRecordIsWritten(string arguments, string problem)
    {
        var (exitCode, yaml, error) = await CommandLine.RunAsync(["invite", .. arguments.Split(' '), "--out", Out]);

        Assert.Equal((2, "", false), (exitCode, yaml, File.Exists(Out)));
        Assert.Contains(problem, error, StringComparison.Ordinal);
        Assert.DoesNotContain("0123456789abcdef", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task File_ThatExists_IsKept_AndNoRecordIsPrinted()
    {
        _folder.Write("acme.yaml", "kept");

        var (exitCode, yaml, _) = await CommandLine.RunAsync("invite", "acme", "web/4000", "--server", "wss://a.example", "--out", Out);

        Assert.Equal((1, "", "kept"), (exitCode, yaml, await File.ReadAllTextAsync(Out, TestContext.Current.CancellationToken)));
    }

    [Fact]
    public async Task Secret_InThePlaceOfATokenFile_IsRefusedAndNotRepeated()
    {
        var secret = CustomerSecret.Create();

        var (exitCode, _, error) = await CommandLine.RunAsync("agent", "acme-web/4000", "--token-file", secret);

        Assert.Equal(2, exitCode);
        Assert.DoesNotContain(secret, error, StringComparison.Ordinal);
    }

    private async Task<(Customer Record, string Error)> InviteAsync(string[] arguments)
    {
        var (exitCode, yaml, error) = await CommandLine.RunAsync(["invite", "acme", .. arguments, "--server", "wss://agents.example.com", "--out", Out]);
        Assert.True(exitCode == 0, error);
        return (CustomerDocuments.Read(YamlDocuments.Read(yaml)).Single(), error);
    }
}
