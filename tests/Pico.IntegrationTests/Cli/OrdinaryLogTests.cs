using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cli;

/// <summary>What the programs log when they start and stop.</summary>
public sealed class OrdinaryLogTests
{
    private const int Terminate = 15;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Agent_ThatStops_WithdrawsItsEndpointOnceForEachTunnel_AndWarnsOfNothing()
    {
        await using var service = RawService.Start(_ => Task.CompletedTask);
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), Surroundings.Here, "--cluster.bind-addr", "127.0.0.1:0");
        await server.WaitUntilReadyAsync();
        await using var agent = AgentProcess.Launch(server.Upstream, $"db/tcp://127.0.0.1:{service.Port}", Surroundings.Here, "--connections", "1");
        await agent.Process.WaitForLogAsync("Registered db");

        agent.Process.Signal(Terminate);

        Assert.Equal(0, await agent.Process.WaitForExitAsync(Patience));
        await server.Process.WaitForLogAsync("ended (closed by the agent): the agent is shutting down");
        Assert.Single(Regex.Matches(server.Process.Log, "withdrew db"));
        Assert.DoesNotContain(" warn ", agent.Process.Log, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("server", "--upstream.bind-addr 127.0.0.1:0 --admin.bind-addr 127.0.0.1:0 --cluster.bind-addr 127.0.0.1:0 --proxy.bind-addr")]
    [InlineData("agent", "--endpoints a/1 --server ws://127.0.0.1:1 --bind-addr")]
    public async Task JsonLog_OfAProgramThatCannotListen_HasOnlyJsonLines(string verb, string options)
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();

        var result = await PicoProgram.RunAsync(verb, [.. options.Split(' '), $"{taken.LocalEndpoint}", "--log.format", "json"]);

        var lines = result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!).ToArray();
        var failure = Assert.Single(lines, line => (int)line["event"]! == 5006);
        Assert.Equal((1, "error"), (result.ExitCode, (string?)failure["level"]));
        Assert.Contains("cannot listen on", (string?)failure["message"], StringComparison.Ordinal);
    }
}
