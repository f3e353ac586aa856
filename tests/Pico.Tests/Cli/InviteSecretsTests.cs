using System.Text;
using Pico.AgentCommands;
using Pico.AgentCommands.Installing;
using Pico.Configuration.Loading;
using Pico.Core.Customers;
using Pico.Model.Customers;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;

namespace Pico.Tests.Cli;

/// <summary>Invitations that replace a secret, or carry a private CA.</summary>
public sealed class InviteSecretsTests : IDisposable
{
    private readonly TempFolder _folder = new();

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
        Assert.All(record.Credentials.SkipLast(1), old => Assert.InRange((old.Expires!.Value - PacedClock.Shared.GetUtcNow()).TotalDays, 13.9, 14));
        var (installed, config) = (OptionsFile.Read(AgentSettings.Definitions, file, out _), File.ReadAllBytes(file));
        Assert.Null(NewSecret.Find(config) ?? NewSecret.FindProblem(secret, installed, config));
        _folder.Write("acme.yaml", Encoding.UTF8.GetString(NewSecret.Replace(config, installed.Agent.Token, secret)));
        var changes = ConfigChanges.Compare(installed, OptionsFile.Read(AgentSettings.Definitions, file, out _), DateTimeOffset.UnixEpoch);
        Assert.Equal([ConfigChanges.NewToken], changes);
    }

    [Theory]
    [InlineData("agent", "pico-agent install acme.token")]
    [InlineData("compose", "docker compose -f acme.yaml up -d")]
    [InlineData("kubernetes", "--from-file=token=acme.token --dry-run=client -o yaml | kubectl replace -f -")]
    public async Task NewSecret_ForEachForm_IsOnlyTheSecret_WithStepsThatFit(string form, string step)
    {
        var (_, first, _) = await CommandLine.RunAsync(
            "invite", "acme", "web/wiki:80", "--server", "wss://a.example", "--for", form, "--out", _folder.File("acme.yaml"));

        var (exitCode, yaml, error) = await CommandLine.RunAsync(
            "invite", "acme", "--record", _folder.Write("record.yaml", first), "--new-secret", "--for", form, "--out", _folder.File("next"));

        Assert.True(exitCode == 0, error);
        var secret = NewSecret.Find(File.ReadAllBytes(_folder.File("next")))!;
        Assert.Equal(CustomerSecret.Hash(secret), CustomerDocuments.Read(YamlDocuments.Read(yaml)).Single().Credentials[^1].Sha256);
        Assert.Contains("save the file as acme.token", error, StringComparison.Ordinal);
        Assert.Contains(step, error, StringComparison.Ordinal);
        Assert.Equal(form == "agent", error.Contains("sudo", StringComparison.Ordinal));
        Assert.DoesNotContain("--image", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, null, 400)]
    [InlineData(0, null, -1, 20, 3650)]
    [InlineData(0, "its last certificate expires at", 20)]
    [InlineData(0, "its last certificate expires at", 360, -1)]
    [InlineData(2, "its last certificate expired at", -1, -1000)]
    public async Task CaFile_IsJudgedByTheCertificateThatLastsLongest(int expectedExitCode, string? said, params int[] daysLeft)
    {
        var (now, file) = (PacedClock.Shared.GetUtcNow(), _folder.File("acme.yaml"));
        var roots = daysLeft.Select(days =>
            new TestCertificate("vendor") { NotBefore = now.AddYears(-10), NotAfter = now.AddDays(days) }.Sign().ExportCertificatePem());

        var (exitCode, record, error) = await CommandLine.RunAsync(
            "invite", "acme", "web/wiki:80", "--server", "wss://a.example", "--ca-file", _folder.Write("ca.pem", string.Join('\n', roots)), "--out", file);

        Assert.Equal((expectedExitCode, exitCode == 0, exitCode == 0), (exitCode, record.Length > 0, File.Exists(file)));
        Assert.Equal(said is not null, error.Contains($"ca.pem: {said}", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("agent")]
    [InlineData("compose")]
    [InlineData("kubernetes")]
    public async Task CaFile_IsInTheInvitationWithoutItsKey_AndTheAgentTrustsIt(string form)
    {
        using var certificate = new TestCertificate("vendor") { Hosts = ["127.0.0.1"] }.Sign();
        await using var node = new TestNode { Tls = new() { ServerCertificateContext = TestTls.Context(certificate) } };
        var (ca, file) = (_folder.Write("ca.pem", $"{certificate.ExportCertificatePem()}\n{certificate.ExportKeyPem()}"), _folder.File("acme.yaml"));

        var (exitCode, _, error) = await CommandLine.RunAsync(
            "invite", "acme", "net/proxy://?allow=db.corp:1", "--server", $"{node.Url}", "--ca-file", ca, "--for", form, "--out", file);

        Assert.True(exitCode == 0, error);
        var text = await File.ReadAllTextAsync(file, LoggedAgent.Soon);
        Assert.DoesNotContain("PRIVATE", text, StringComparison.Ordinal);
        var options = InvitedAgent.Load(form, text, _folder).Agent;
        (options.BindAddress, options.StatusSocket, options.ConnectionLog, options.GracePeriod, options.Connections) = ("", "", "", TimeSpan.Zero, 1);
        await using var agent = new RunningAgent(options);
        await node.NextTunnelAsync(LoggedAgent.Soon);
    }
}
