using System.Text.Json.Nodes;
using Pico.Configuration.Loading;
using Pico.Core.Customers;
using Pico.Model.Customers;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli;

/// <summary>What <c>pico invite</c> says that a record opens, and <c>--keep-secret</c>.</summary>
public sealed class InviteAccessTests : IDisposable
{
    private const string Server = "--server=wss://agents.example.com";
    private const string Proxy = "net/proxy://?allow=db.corp:5432+*.mongo.corp:27017";

    private readonly TempFolder _folder = new();

    private string Out => _folder.File("acme.yaml");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("db/tcp://10.0.0.5:5432 --namespace edge --from *", "a Kubernetes Service at acme-db.edge:5432. Every pod can use it WITHOUT A TOKEN")]
    [InlineData("web/4000 --from shop,etl/app=sync+tier=1,10.0.0.0/8", "Clients in shop or etl/app=sync+tier=1 or 10.0.0.0/8 can use it WITHOUT A TOKEN.")]
    [InlineData("web/4000 --no-services", "acme-web has no Service. On the proxy port, a client needs a token that lists the endpoint's exact ID.")]
    [InlineData("web/4000 --no-services --public web", "acme-web has no Service. It is public")]
    [InlineData("db/tcp://10.0.0.5:5432 --client jobs/sync,etl/*", "pods with the ServiceAccount jobs/sync, every pod in namespace etl.")]
    [InlineData("db/tcp://10.0.0.5:5432 --client jobs/sync", "the annotation pico.dev/forward: 5432=acme-db")]
    [InlineData("db/tcp://localhost:5432", "acme-db: the service at localhost:5432 will treat the vendor as a local user")]
    [InlineData($"{Proxy} --from *", "the Service of acme-net exposes every destination in the endpoint's allow list")]
    public async Task NewRecord_IsDescribed(string arguments, string expected)
    {
        var (_, error) = await InviteAsync([.. arguments.Split(' '), Server, "--out", Out]);

        Assert.Contains(expected, error, StringComparison.Ordinal);
        Assert.DoesNotContain("earlier secret", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--force", """[{"name":"db","protocol":"TCP"},{"name":"web","protocol":"HTTP"}]""", true)]
    [InlineData("--no-services", """[{"name":"db","protocol":"TCP"},{"name":"web","protocol":"HTTP"}]""", false)]
    [InlineData("--client=jobs/sync", """[{"name":"db","protocol":"TCP"},{"name":"web","protocol":"HTTP"}]""", false)]
    [InlineData("--from=*", """[{"name":"db","protocol":"TCP","port":5432},{"name":"web","port":80}]""", false)]
    public async Task Service_IsMadeOnlyWithFrom_AndThePlainCommandSaysSo(string option, string entries, bool advises)
    {
        var (json, error) = await InviteAsync("db/tcp://10.0.0.5:5432", "web/wiki:80", Server, "--output=json", option);

        Assert.Equal(entries, JsonNode.Parse(json)!["record"]!["spec"]!["endpoints"]!.ToJsonString());
        Assert.Equal(option != "--from=*", error.Contains("acme-db has no Service.", StringComparison.Ordinal));
        Assert.Equal(advises, error.Contains("--from NAMESPACE for a Service", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("port: 8080", "--force", 8080, false)]
    [InlineData("protocol: HTTP", "--force", null, false)]
    [InlineData("protocol: HTTP", "--from=shop", 80, true)]
    [InlineData("port: 8080, from: [{podSelector: {}}]", "--from=*", 8080, true)]
    public async Task EarlierEntry_KeepsItsServiceAndPeers_AndGetsAServiceOnlyWithFrom(string fields, string option, int? port, bool hasFrom)
    {
        var record = WriteRecord($"endpoints: [{{name: web, {fields}}}]");

        var (yaml, _) = await InviteAsync("web/wiki:80", "--record", record, "--keep-secret", option);

        var entry = Assert.Single(Read(yaml).Endpoints);
        Assert.Equal((port, hasFrom), (entry.Port, entry.HasFrom));
    }

    [Fact]
    public async Task Client_IsAddedOnce_WithoutANewSecret_AndLaterEntriesGetNoService()
    {
        var (first, _) = await InviteAsync(["db/tcp://10.0.0.5:5432", "--from=*", Server, "--out", Out]);
        var (second, warning) = await InviteAsync(["--record", _folder.Write("1.yaml", first), "--keep-secret", "--client", "jobs/sync", "--client=etl/*"]);
        var (third, _) = await InviteAsync(["web/4000", "--record", _folder.Write("2.yaml", second), "--keep-secret"]);
        var (fourth, _) = await InviteAsync(["api/4001", "--record", _folder.Write("3.yaml", third), "--keep-secret", "--client", "jobs/sync"]);

        Assert.Contains("clients list does not protect the Service of acme-db", warning, StringComparison.Ordinal);
        Assert.DoesNotContain("add the following to their file", warning, StringComparison.Ordinal);
        Assert.Equal(["jobs/sync", "etl/*"], Read(fourth).Clients);
        Assert.Equal(Read(first).Credentials, Read(fourth).Credentials);
        Assert.Equal([5432, null, null], Read(fourth).Endpoints.Select(entry => entry.Port));
    }

    [Theory]
    [InlineData("--client acme-sync", "NAMESPACE/SERVICEACCOUNT")]
    [InlineData("--client jobs/sync --from shop", "omit one of the two")]
    [InlineData("--from shop,*", "would restrict nothing")]
    public async Task Client_WithAMistake_IsRefused(string arguments, string expected)
    {
        var (exitCode, output, error) = await CommandLine.RunAsync(["invite", "acme", "web/4000", Server, "--out", Out, .. arguments.Split(' ')]);

        Assert.Equal((2, ""), (exitCode, output));
        Assert.Contains(expected, error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("access: {token: true}", "Its access rule requires a token.")]
    [InlineData("access: {networks: [10.1.0.0/16]}", "Every pod with an address in 10.1.0.0/16 can use it WITHOUT A TOKEN")]
    [InlineData("from: [{podSelector: {}}]", """Clients in {"podSelector":{}} can use it""")]
    [InlineData("from: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.1.0.0/16]}}]", "\"except\":[\"10.1.0.0/16\"]")]
    public async Task EarlierEntry_IsDescribedWithItsLimits(string field, string expected)
    {
        var record = WriteRecord($"endpoints: [{{name: wiki, port: 80, {field}}}]");

        var (_, error) = await InviteAsync("web/4000", "--record", record, "--keep-secret", "--no-services");

        Assert.Contains(expected, Assert.Single(error.Split('\n'), line => line.Contains("acme-wiki", StringComparison.Ordinal)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task EarlierSecrets_ThatStayValid_AreNamedWithTheirEnds()
    {
        var (lasting, ending, ended) = (new string('a', 64), new string('b', 64), new string('c', 64));
        var record = WriteRecord(
            $"credentials: [{{sha256: {lasting}}}, {{sha256: {ending}, expires: 2099-01-31T18:00Z}}, {{sha256: {ended}, expires: 2001-01-31T18:00Z}}]");

        var (_, error) = await InviteAsync("web/4000", "--record", record, Server, "--out", Out);

        string[] expected =
        [
            $"  The earlier secret {CustomerSecret.Fingerprint(lasting)} stays valid, and never expires.",
            $"  The earlier secret {CustomerSecret.Fingerprint(ending)} stays valid until 2099-01-31T18:00:00Z.",
        ];
        Assert.Equal(expected, error.Split('\n').Where(line => line.Contains("stays valid", StringComparison.Ordinal)));
        Assert.Contains("--keep-secret", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("agent")]
    [InlineData("compose")]
    [InlineData("kubernetes")]
    public async Task KeepSecret_GivesTheLinesByWhichTheFirstFileServesBothEndpoints(string form)
    {
        var (first, _) = await InviteAsync("db/tcp://db.corp:5432?until=2099-01-01T00:00Z", "--from=*", Server, "--for", form, "--out", Out);
        var file = await File.ReadAllTextAsync(Out, TestContext.Current.CancellationToken);
        string[] change = [Proxy, "--record", _folder.Write("record.yaml", first), "--keep-secret", "--no-services", "--for", form];

        var (second, error) = await InviteAsync(change);

        var (before, after) = (Read(first), Read(second));
        Assert.Equal(before.Credentials, after.Credentials);
        Assert.Equal([5432, null], after.Endpoints.Select(entry => entry.Port));
        var lines = error.Split("install the file again:\n")[1];
        var json = JsonNode.Parse((await InviteAsync([.. change, "--output=json"])).Output)!;
        Assert.Equal((lines, null, null), ((string?)json["addition"], json["secret"], json["file"]));
        var endpoints = InvitedAgent.Load(form, Add(form, file, lines), _folder).Agent.Endpoints.Select(endpoint => $"{endpoint}").ToArray();
        Assert.Contains("acme-db/tcp://db.corp:5432?until=2099-01-01T00:00:00Z", endpoints);
        Assert.Contains($"acme-{Proxy}", endpoints);
    }

    [Fact]
    public async Task KeepSecret_ForAnEntryThatIsThere_ChangesIt_AndSaysWhatIsLeftToDo()
    {
        var record = WriteRecord("endpoints: [{name: web, port: 80}]");

        var (yaml, error) = await InviteAsync("web/4000", "--record", record, "--keep-secret", "--from", "shop");

        Assert.True(Read(yaml) is { Credentials: [], Endpoints: [{ HasFrom: true }] });
        Assert.Contains("If acme's file already has acme-web", error, StringComparison.Ordinal);
        Assert.Contains("acme has no valid secret", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("web/80", "requires --record")]
    [InlineData("--record r.yaml", "list the customer's services")]
    [InlineData("web/80 --record r.yaml --new-secret", "leaves the secrets unchanged")]
    [InlineData("web/80 --record r.yaml --expires 1d", "leaves the secrets unchanged")]
    [InlineData("web/80 --record r.yaml --out acme.yaml --force", "no file is written")]
    public async Task KeepSecret_WithWhatContradictsIt_IsRefused(string arguments, string problem)
    {
        var (exitCode, output, error) = await CommandLine.RunAsync(["invite", "acme", "--keep-secret", .. arguments.Split(' ')]);

        Assert.Equal((2, ""), (exitCode, output));
        Assert.Contains(problem, error, StringComparison.Ordinal);
    }

    private static async Task<(string Output, string Error)> InviteAsync(params string[] arguments)
    {
        var (exitCode, output, error) = await CommandLine.RunAsync(["invite", "acme", .. arguments]);
        Assert.True(exitCode == 0, error);
        return (output, error);
    }

    private static Customer Read(string yaml) => CustomerDocuments.Read(YamlDocuments.Read(yaml)).Single();

    // As the customer's administrator would.
    private static string Add(string form, string file, string lines)
    {
        var key = file.IndexOf(form == "compose" ? "PICO_ENDPOINTS:" : "endpoints:", StringComparison.Ordinal);
        var end = file.IndexOf('\n', key);
        return file.Insert(end, form == "compose" ? lines.TrimEnd() : $"\n{lines.TrimEnd()}");
    }

    private string WriteRecord(string spec) =>
        _folder.Write("record.yaml", $"{{apiVersion: pico.dev/v1alpha1, kind: PicoCustomer, metadata: {{name: acme}}, spec: {{{spec}}}}}");
}
