using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>An endpoint's access rule in a cluster that still has a node of a release.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedAccessTests
{
    [Fact(Timeout = 900_000)]
    public async Task Node_ThatDoesNotKnowTheRule_LetsNobodyPastIt()
    {
        var first = await ReleasedPrograms.GetAsync(ReleasedPrograms.First);
        await using var cluster = await ClusterProcesses.StartAsync([first, new() { Host = "127.0.0.2" }, new() { Host = "127.0.0.3" }]);
        await using var services = await TrafficServices.StartAsync();
        var (old, holding, relaying) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        var closed = $"web/{services.Web}?access=192.0.2.0/24";
        await using var open = await AgentProcess.StartAsync(holding.Upstream, $"web/{services.Web},sticky/{services.Web}?session=cookie");
        await UntilAsync(old, "sticky", 200);
        await UntilAsync(old, "web", 200); // and it keeps that stream

        await using var strict = await AgentProcess.StartAsync(holding.Upstream, closed);
        await using var atOld = AgentProcess.Launch(old.Upstream, closed);

        await atOld.Process.WaitUntilAsync("the agent keeps the endpoint from the old node", () => atOld.Process.Log.Contains("would allow all clients", StringComparison.Ordinal));
        await UntilAsync(old, "web", 502);
        await UntilAsync(relaying, "web", 403);
        for (var i = 0; i < 5; i++)
        {
            (await AskAsync(old, "web")).IsPicoError(502, "no_available_upstreams");
            (await AskAsync(holding, "web")).IsPicoError(403, "address_not_permitted");
        }
    }

    [Theory(Timeout = 900_000)]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Nodes_OfTheSecondReleaseAndOfToday_EnforceARuleThatEitherHolds(int holder)
    {
        var second = await ReleasedPrograms.GetAsync(ReleasedPrograms.Second);
        await using var cluster = await ClusterProcesses.StartAsync([second, new() { Host = "127.0.0.2" }, new() { Host = "127.0.0.3" }]);
        await using var services = await TrafficServices.StartAsync();

        await using var agent = await AgentProcess.StartAsync(
            cluster.Nodes[holder].Upstream, $"closed/{services.Web}?access=192.0.2.0/24,open/{services.Web}?access=127.0.0.0/8");

        foreach (var node in cluster.Nodes)
        {
            await UntilAsync(node, "open", 200);
            await UntilAsync(node, "closed", 403);
            (await AskAsync(node, "closed")).IsPicoError(403, "address_not_permitted");
        }
    }

    private static Task UntilAsync(ServerProcess node, string endpoint, int status) =>
        node.Process.WaitUntilAsync($"{endpoint} is answered with {status}", async _ => (await AskAsync(node, endpoint)).Status == status);

    private static Task<CurlResponse> AskAsync(ServerProcess node, string endpoint) => Curl.RunAsync(["-H", $"x-pico-endpoint: {endpoint}", node.Proxy.ToString()]);
}
