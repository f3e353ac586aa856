using Pico.Agent.Endpoints;
using Pico.AgentCommands;
using Pico.AgentCommands.Checking;
using Pico.AgentCommands.Installing;
using Pico.Configuration.Commands;
using Pico.Core.Customers;
using Pico.Tests.Fixtures.Agent;

namespace Pico.Tests.AgentCommands.Checking;

/// <summary>What <c>check</c> says of a vendor's file before it uses it. CheckTests of Pico.IntegrationTests answer at a terminal.</summary>
public sealed class CheckConsentTests
{
    private const string Installed = "server: wss://vendor.test\ntoken-file: /etc/ours\nendpoints: a/http://web?health=/ready";

    [Theory]
    [InlineData(Installed, "", "note    file        token-file: the content of /etc/ours is sent to wss://vendor.test", false)]
    [InlineData(Installed, "", "note    health      a: http://web:80 will receive GET /ready", false)]
    [InlineData("server: wss://other.test\ntoken-file: /etc/ours\nendpoints: a/1", "", "/etc/ours is sent to wss://other.test", true)]
    [InlineData("server: wss://vendor.test\ntoken-file: /root/login\nendpoints: a/1", "", "/root/login is sent", true)]
    [InlineData("endpoints: a/http://web?health=/reset", "", "GET /reset", true)]
    [InlineData("endpoints: a/https://erp?client-certificate=/c&client-key=/k", "", "authenticates to https://erp:443 with /k on behalf of", true)]
    [InlineData("endpoints: a/1\nconnection-log: /etc/profile", "", "the agent writes to /etc/profile", false)]
    [InlineData("endpoints: a/1\ntoken-file: @/new.secret", "", "new.secret is sent", false)]
    [InlineData("endpoints: a/1\ntoken: ours\nconnection-log: stdout", "", "", false)]
    [InlineData("endpoints: a/1", "--token-file=/root/mine", "", false)]
    [InlineData("endpoints: a/1", "--endpoints=a/1?health=/mine", "", false)]
    public async Task File_HasItsFilesAndRequestsNamed_AndIsAskedAbout_UnlessTheyAreInForce(string text, string flag, string line, bool asks)
    {
        using var folder = new TempFolder();
        using var output = new StringWriter();
        using var error = new StringWriter();
        folder.Write("new.secret", CustomerSecret.Create());
        var (agent, path) = (new AgentInAFolder(folder).With(Installed), folder.Write("new.yaml", text.Replace("@", folder.Path, StringComparison.Ordinal)));
        var verb = new Verb<AgentSettings>(
            new() { Name = "check", Summary = "", Details = "", Examples = [], Docs = "" },
            () => AgentSettings.Definitions,
            async (settings, context) => await CheckConsent.AskAsync(new AgentConfig(path, settings, null), context, () => [agent]) ? 0 : 1);

        var exitCode = await new PicoProgram("pico-agent", "", [verb]).RunAsync(
            ["check", "--config", path, .. flag.Split(' ', StringSplitOptions.RemoveEmptyEntries)],
            new Dictionary<string, string>(), output, error, PacedClock.Shared);

        var isRefused = asks && !line.StartsWith("GET ", StringComparison.Ordinal);
        Assert.Equal((isRefused ? 1 : 0, asks), (exitCode, $"{error}".Contains("no terminal to prompt on", StringComparison.Ordinal)));
        Assert.Equal(isRefused, $"{error}".Contains("pass each one as a flag", StringComparison.Ordinal));
        Assert.Equal(line.Length == 0, $"{output}".Length == 0);
        Assert.Contains(line, $"{output}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a/5432", "localhost:5432")]
    [InlineData("a/tcp://127.1.2.3:1", "127.1.2.3:1")]
    [InlineData("a/tcp://[::1]:1", "[::1]:1")]
    [InlineData("a/tcp://[::ffff:127.0.0.1]:1", "[::ffff:127.0.0.1]:1")]
    [InlineData("a/tcp://0.0.0.0:1", "0.0.0.0:1")]
    [InlineData("a/tcp://db.LOCALHOST.:1", "db.LOCALHOST.:1")]
    [InlineData("a/proxy://?allow=db.corp:1+127.0.0.1:5432", "127.0.0.1:5432")]
    [InlineData("a/tcp://10.0.0.5:1", null)]
    [InlineData("a/tcp://localhost.corp:1", null)]
    [InlineData("a/proxy://?allow=0.0.0.0/0:1", null)]
    public void Loopback_InAnyForm_IsNamed(string endpoint, string? place) => Assert.Equal(
        place is null ? null : $"a: the service at {place} will treat the vendor as a local user. Make sure that it asks local users for a password.",
        LoopbackNotice.For(Assert.Single(EndpointSpecParser.Parse([endpoint], []))));
}
