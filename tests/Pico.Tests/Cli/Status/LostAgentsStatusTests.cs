using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Cli.Status;

/// <summary>One server, whose agents belong to no customer and no workload cluster.</summary>
[Slow(OnlyWaits = true)]
public sealed class LostAgentsStatusTests
{
    [Fact]
    public async Task Agents_ThatAreAllLostAtOnce_KeepTheRowsOfTheirEndpoints()
    {
        await using var servers = await TestCluster.StartAsync(1, options => options.Upstream.ResumeTimeout = TimeSpan.FromSeconds(12));
        using var path = new TcpRelay(servers[0].Server.UpstreamAddress);
        await using var one = await ConnectAsync("shop-a");
        await using var two = await ConnectAsync("shop-b");
        await using var three = await ConnectAsync("shop-c");

        path.Target = null;
        path.Cut();

        await servers[0].ShowsAsync("all", @"\APROBLEM.*\nload balancer or network .*3 agents.*\n(.*shop-[abc] .*\n){3}\n");

        async Task<RunningAgent> ConnectAsync(string endpoint)
        {
            var agent = new RunningAgent(new()
            {
                Name = endpoint,
                Servers = [path.Url],
                Connections = 1,
                GracePeriod = TimeSpan.Zero,
                Endpoints = [LoggedAgent.Spec($"{endpoint}/tcp://{servers[0].Server.AdminAddress}")],
            });
            await servers.KnowAsync(endpoint, 1);
            return agent;
        }
    }
}
