using System.Net;
using System.Runtime.CompilerServices;
using Pico.Agent;
using Pico.Agent.AuditLog;
using Pico.Server.Admin.Status;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Cli.Status;

/// <summary>A real agent refuses every connection, because the disk with its connection log is full.</summary>
public sealed class OverloadReasonTests
{
    private const string Words = "the agent cannot write its connection log";

    [Theory]
    [InlineData(0, 0)]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    [InlineData(1, 1)]
    public async Task Status_NamesTheLog_WhicheverServersHaveTheAgentAndTheClient(int agentsServer, int clientsServer)
    {
        await using var scene = await FleetScene.StartAsync();
        var service = scene.Cluster[0].Server.AdminAddress; // any port that accepts connections
        await using var agent = new RunningAgent(new AgentOptions
        {
            Servers = [new($"ws://{scene.Cluster[agentsServer].Server.UpstreamAddress}")],
            Token = scene.Secrets.First(),
            Endpoints = [LoggedAgent.Spec($"acme-web/{service}"), LoggedAgent.Spec($"acme-db/tcp://{service}")],
            Connections = 1,
            GracePeriod = TimeSpan.Zero,
            ConnectionLog = "/dev/full",
        });
        await scene.Cluster.KnowAsync("acme-web", 1);
        await scene.Cluster.KnowAsync("acme-db", 1);
        Fill(LogOf(agent.Agent));

        for (var i = 0; i < 3; i++)
            Assert.Equal(HttpStatusCode.ServiceUnavailable, await scene.RequestAsync(clientsServer, "acme-web"));

        await scene.Cluster[0].ShowsAsync("customer acme", $@"\nreason: +acme-web is failing: overloaded \(.*{Words}\)");
        await scene.Cluster[0].ShowsAsync("endpoint acme-web", $@"\nreason: +overloaded\n.*\nagent says: .*{Words}\n");
        Assert.Null((await scene.GetAsync("/status/endpoints/acme-db?scope=cluster", StatusJson.Default.EndpointStatus)).OverloadReason);
    }

    // The agent refuses connections only after thousands of lines.
    private static void Fill(ConnectionLog log)
    {
        var spec = LoggedAgent.Spec("acme-db/tcp://127.0.0.1:1");
        while (log.Begin(spec, null) is { } entry)
            log.End(entry, new Outcome(ConnectionResult.Closed, ""));
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_connections")]
    private static extern ref ConnectionLog LogOf(PicoAgent agent);
}
