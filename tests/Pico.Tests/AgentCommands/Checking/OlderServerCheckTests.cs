using Pico.AgentCommands;
using Pico.Tests.Fixtures.Agent;
using static Pico.Tests.Fixtures.Agent.LoggedAgent;

namespace Pico.Tests.AgentCommands.Checking;

/// <summary>CheckTests of Pico.IntegrationTests have a server of today.</summary>
public sealed class OlderServerCheckTests
{
    [Fact]
    public async Task Check_AtANodeThatKnowsNoDryRegistration_RegistersNothing_AndSaysSo()
    {
        await using var node = new TestNode();
        using var output = new StringWriter();

        var exitCode = await AgentVerbs.CreateProgram().RunAsync(
            ["check", "net/proxy://?allow=db.corp:5432", "--server", $"{node.Url}", "--server-connect-timeout", "1m"],
            new Dictionary<string, string>(), output, output, PacedClock.Shared);

        var (tunnel, handler) = await node.NextTunnelAsync(Soon);
        await tunnel.Completion.WaitAsync(Soon);
        Assert.Equal((0, 0), (exitCode, handler.Registered.Reader.Count));
        Assert.Contains("note    permission  not checked", output.ToString(), StringComparison.Ordinal);
    }
}
