using System.Text.Json.Nodes;
using Pico.Configuration.Loading;
using Pico.Core.Customers;
using Pico.Model.Customers;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli;

/// <summary><c>pico invite</c> with JSON, without Services and with <c>--from</c>.</summary>
public sealed class InviteForApplicationsTests : IDisposable
{
    private const string Server = "--server=wss://agents.example.com";

    private readonly TempFolder _folder = new();

    private string Out => _folder.File("acme.yaml");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Json_HoldsRecordSecretAndFile_AndWritesNothing()
    {
        var name = $"{Random.Shared.Next(10)}{Guid.NewGuid():N}";

        var (exitCode, text, error) = await CommandLine.RunAsync("invite", name, "db/tcp://10.0.0.5:5432", "web/80", Server, "--no-services", "--output=json");

        Assert.Equal((0, false), (exitCode, File.Exists($"{name}.yaml")));
        Assert.DoesNotContain(CustomerSecret.Prefix, error, StringComparison.Ordinal);
        var json = JsonNode.Parse(text)!;
        var (secret, spec) = ((string)json["secret"]!, json["record"]!["spec"]!);
        Assert.Equal($"""{name} ["{name}-db","{name}-web"] {name}.yaml""", $"{json["customer"]} {json["endpoints"]!.ToJsonString()} {json["file"]!["name"]}");
        Assert.Equal(secret, YamlDocuments.Read((string)json["file"]!["content"]!)[0].Value.GetProperty("token").GetString());
        Assert.Equal(CustomerSecret.Hash(secret), (string?)spec["credentials"]![0]!["sha256"]);
        Assert.Equal(CustomerSecret.Fingerprint(CustomerSecret.Hash(secret)), (string?)json["fingerprint"]);
        Assert.Equal("""[{"name":"db","protocol":"TCP"},{"name":"web","protocol":"HTTP"}]""", spec["endpoints"]!.ToJsonString());
    }

    [Fact]
    public async Task Json_WithOut_WritesTheSameFile()
    {
        var (_, text, _) = await CommandLine.RunAsync("invite", "acme", "web/80", Server, "--output=json", "--own-secret", "--out", Out);

        var json = JsonNode.Parse(text)!;
        Assert.Equal(await File.ReadAllTextAsync(Out, TestContext.Current.CancellationToken), (string?)json["file"]!["content"]);
        Assert.Null(json["secret"]);
    }

    [Theory]
    [InlineData("json")]
    [InlineData("wide")]
    public async Task Variable_ThatIsMeantForStatus_ChangesNothing(string output)
    {
        var (exitCode, text, _) = await CommandLine.RunInAsync(new() { ["PICO_OUTPUT"] = output }, "invite", "acme", "web/80", Server, "--out", Out);

        Assert.Equal((0, "---"), (exitCode, text[..3]));
    }

    [Fact]
    public async Task From_BecomesThePeersOfTheNamedEntries()
    {
        var (_, text, _) = await CommandLine.RunAsync(
            "invite", "acme", "web/80", Server, "--output=json", "--from", "shop,etl/app.kubernetes.io/name=sync+tier=1", "--from", "10.0.0.0/8");

        var expected = """
            [
              {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "shop"}}},
              {
                "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "etl"}},
                "podSelector": {"matchLabels": {"app.kubernetes.io/name": "sync", "tier": "1"}}
              },
              {"ipBlock": {"cidr": "10.0.0.0/8"}}
            ]
            """;
        Assert.Equal(JsonNode.Parse(expected)!.ToJsonString(), JsonNode.Parse(text)!["record"]!["spec"]!["endpoints"]![0]!["from"]!.ToJsonString());
    }

    [Fact]
    public async Task Record_OfACustomersFile_WithADigitFirst_StillGetsEntries()
    {
        var record = _folder.Write(
            "record.yaml", "{apiVersion: pico.dev/v1alpha1, kind: PicoCustomer, metadata: {name: '12345'}, spec: {endpoints: [{name: db, port: 1}]}}");

        var (exitCode, text, error) = await CommandLine.RunAsync("invite", "12345", "web/80", "--from=*", Server, "--record", record, "--out", Out);

        Assert.True(exitCode == 0, error);
        Assert.Equal([1, 80], CustomerDocuments.Read(YamlDocuments.Read(text)).Single().Endpoints.Select(entry => entry.Port));
    }

    [Fact]
    public async Task NoServices_ForARecordThatHasOne_SaysThatItStays()
    {
        var record = _folder.Write(
            "record.yaml", "{apiVersion: pico.dev/v1alpha1, kind: PicoCustomer, metadata: {name: acme}, spec: {endpoints: [{name: web, port: 80}]}}");

        var (exitCode, _, error) = await CommandLine.RunAsync("invite", "acme", "web/80", Server, "--record", record, "--no-services", "--out", Out);

        Assert.Equal(0, exitCode);
        Assert.Contains("existing endpoints keep their Services", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("12345 web/80 --from *", "Service name 12345-web must begin with a letter")]
    [InlineData("acme web/80 web/81", "web")]
    [InlineData("a23456789012345678901234567890123456789012345678901234567890 web/80 --from *", "63 characters")]
    [InlineData("acme web/80 --output wide", "yaml or json")]
    [InlineData("acme web/80 --from shop --no-services", "omit --no-services")]
    [InlineData("acme web/80 --from app=etl", "a namespace such as shop")]
    [InlineData("acme web/80 --from shop/etl", "a namespace such as shop")]
    [InlineData("acme web/80 --from shop/a=1+a=2", "a namespace such as shop")]
    [InlineData("acme web/80 --from 10.0.0.1/8", "a namespace such as shop")]
    [InlineData("acme web/80 --from 10/8", "a namespace such as shop")]
    public async Task Mistake_IsRefused_BeforeAFileIsWritten(string arguments, string problem)
    {
        var (exitCode, text, error) = await CommandLine.RunAsync(["invite", .. arguments.Split(' '), Server, "--out", Out]);

        Assert.Equal((2, "", false), (exitCode, text, File.Exists(Out)));
        Assert.Contains(problem, error, StringComparison.Ordinal);
    }
}
