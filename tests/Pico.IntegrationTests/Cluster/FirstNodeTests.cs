using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cluster;

/// <summary>Two machines, as somebody sets them up by hand: a server without options for the cluster, and one that joins it.</summary>
[Slow(OnlyWaits = true)]
public sealed class FirstNodeTests
{
    [Theory(Timeout = 300_000)]
    [InlineData("198.18.1.11", true)]
    [InlineData(NodeNames.All, true)]
    [InlineData("198.18.1.11", false)]
    [InlineData(NodeNames.All, false)]
    public async Task Servers_OfWhichOneJoinsTheOther_AreOneClusterWhicheverStartsFirst(string join, bool isFirstFirst)
    {
        await using var network = await SplitNetwork.CreateAsync();
        await network.AddUnreachedAddressAsync();
        using var names = new NodeNames([network.Left(1).Host]);
        ServerProcess[] nodes = [];
        try
        {
            (Surroundings Place, string[] Options)[] servers = [(network.Left(1), []), (network.Right(1) with { Environment = names.Environment }, ["--cluster.join", join, "--cluster.join-timeout", "1s"])];
            foreach (var (place, options) in isFirstFirst ? servers : servers.Reverse())
            {
                var node = ServerProcess.Launch(ServerAddresses.Of(place.Host, 8000, 8001, 8003), place, options);
                nodes = [.. nodes, node];
                await node.WaitUntilReadyAsync();
            }

            await using var left = await ServeAsync("left");
            await using var right = await ServeAsync("right");
            await using var leftAgent = await StartAgentAsync("left", left, network.Left(2));
            await using var rightAgent = await StartAgentAsync("right", right, network.Right(2));

            foreach (var node in nodes)
            {
                await node.Process.WaitUntilAsync("it sees both nodes", async _ => await node.ReadNodeStatesAsync() is ["ready", "ready"]);
                foreach (var endpoint in new[] { "left", "right" })
                {
                    await node.Process.WaitUntilAsync(
                        $"it passes requests to {endpoint}", async _ => (await Curl.RunAsync(["-H", $"x-pico-endpoint: {endpoint}", node.Proxy.ToString()])).Text == $"from {endpoint}");
                }
            }

            // Its first address is none that the second node reaches: that one's greeting showed the right one.
            await nodes[isFirstFirst ? 0 : 1].Process.WaitForLogAsync("Advertising 198.18.1.11:8002");
        }
        finally
        {
            foreach (var node in nodes)
                await node.DisposeAsync();
        }
    }

    [Fact(Timeout = 60_000)]
    public async Task Servers_OnOneMachineWithTheSameGossipPort_ServeBoth()
    {
        var gossip = $"127.0.0.1:{Ports.Free()}";
        await using var first = await ServerProcess.StartAsync("--cluster.bind-addr", gossip);
        await using var second = await ServerProcess.StartAsync("--cluster.bind-addr", gossip);

        await second.Process.WaitForLogAsync("the address is already in use");
        Assert.Equal(["ready"], await second.ReadNodeStatesAsync());
    }

    private static Task<WebService> ServeAsync(string name) =>
        WebService.StartAsync(app => app.Run(context => context.Response.WriteAsync($"from {name}")), address: SplitNetwork.Tests);

    // One tunnel, to the server on its own machine.
    private static async Task<AgentProcess> StartAgentAsync(string name, WebService service, Surroundings place)
    {
        var agent = AgentProcess.Launch(new Uri($"ws://{place.Host[..^1]}1:8001"), $"{name}/http://{SplitNetwork.Tests}:{service.Port}", place, "--connections", "1");
        await agent.Process.WaitUntilAsync("it is ready", token => Readiness.IsOkAsync(new(agent.Admin, "/ready"), token));
        return agent;
    }
}
