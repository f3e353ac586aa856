using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Pico.AgentCommands;
using Pico.AgentCommands.Installing;
using Pico.Configuration.Loading;
using Pico.Options.Customers;
using Pico.Tests.Agent;
using Pico.Tests.Agent.Controls;
using Pico.Tests.Server;

namespace Pico.Tests.Cli;

/// <summary>Invitations that replace a secret, or carry a private CA.</summary>
public sealed class InviteSecretsTests : IDisposable
{
    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("14d", 2)]
    [InlineData("0", 1)]
    public async Task NewSecret_EndsTheEarlierOne_AndChangesOnlyTheTokenOfTheCustomersFile(string overlap, int credentials)
    {
        var (file, token) = (_folder.File("acme.yaml"), _folder.File("acme.token"));
        var (_, first, _) = await CommandLine.RunAsync("invite", "acme", "web/4000?until=2099-01-01T00:00Z", "--server", "wss://a.example", "--out", file);

        var (exitCode, yaml, error) = await CommandLine.RunAsync(
            "invite", "acme", "--record", _folder.Write("record.yaml", first), "--new-secret", "--overlap", overlap, "--out", token);

        Assert.True(exitCode == 0, error);
        var secret = NewSecret.Find(File.ReadAllBytes(token))!;
        var record = CustomerDocuments.Read(YamlDocuments.Read(yaml)).Single();
        Assert.Equal((credentials, new CustomerCredential(CustomerSecret.Hash(secret))), (record.Credentials.Count, record.Credentials[^1]));
        Assert.All(record.Credentials.SkipLast(1), old => Assert.InRange((old.Expires!.Value - TimeProvider.System.GetUtcNow()).TotalDays, 13.9, 14));
        var (installed, config) = (OptionsFile.Read(AgentSettings.Definitions, file, out _), File.ReadAllBytes(file));
        Assert.Null(NewSecret.Find(config) ?? NewSecret.FindProblem(secret, installed, config));
        _folder.Write("acme.yaml", Encoding.UTF8.GetString(NewSecret.Replace(config, installed.Agent.Token, secret)));
        var changes = ConfigChanges.Compare(installed, OptionsFile.Read(AgentSettings.Definitions, file, out _), DateTimeOffset.UnixEpoch);
        Assert.Equal([ConfigChanges.NewToken], changes);
    }

    [Theory]
    [InlineData("agent")]
    [InlineData("compose")]
    [InlineData("kubernetes")]
    public async Task CaFile_IsInTheInvitationWithoutItsKey_AndTheAgentTrustsIt(string form)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=vendor", key, HashAlgorithmName.SHA256);
        var (names, now) = (new SubjectAlternativeNameBuilder(), TimeProvider.System.GetUtcNow());
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        await using var node = new TestNode { Tls = new() { ServerCertificateContext = TestTls.Context(certificate) } };
        var (ca, file) = (_folder.Write("ca.pem", $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n"), _folder.File("acme.yaml"));

        var (exitCode, _, error) = await CommandLine.RunAsync(
            "invite", "acme", "net/proxy://?allow=db.corp:1", "--server", $"{node.Url}", "--ca-file", ca, "--for", form, "--out", file);

        Assert.True(exitCode == 0, error);
        var text = await File.ReadAllTextAsync(file, LoggedAgent.Soon);
        Assert.DoesNotContain("PRIVATE", text, StringComparison.Ordinal);
        var document = YamlDocuments.Read(text)[0].Value;
        var variables = form switch
        {
            "compose" => document.GetProperty("services").GetProperty("pico-agent").GetProperty("environment")
                .EnumerateObject().ToDictionary(v => v.Name, v => $"{v.Value}"),
            "kubernetes" => new() { ["PICO_CONFIG"] = _folder.Write("agent.yaml", $"{document.GetProperty("stringData").GetProperty("agent.yaml")}") },
            _ => new() { ["PICO_CONFIG"] = file },
        };
        var loaded = ConfigurationLoader.Load(AgentSettings.Definitions, new Dictionary<string, RawValue>(), variables, []);
        Assert.Empty(loaded.Problems);
        var options = loaded.Value.Agent;
        (options.BindAddress, options.StatusSocket, options.ConnectionLog, options.GracePeriod, options.Connections) = ("", "", "", TimeSpan.Zero, 1);
        await using var agent = new RunningAgent(options);
        await node.NextTunnelAsync(LoggedAgent.Soon);
    }
}
