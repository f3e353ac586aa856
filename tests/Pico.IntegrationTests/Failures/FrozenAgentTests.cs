using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

[Collection(nameof(Alone))]
public sealed class FrozenAgentTests(ITestOutputHelper output)
{
    private const int Sigcont = 18;

    [Fact(Timeout = 240_000)]
    public async Task OneOfTwoAgents_IsFrozen_LosesNoRequestAtAnyNodeAndComesBack()
    {
        await using var cluster = await ClusterProcesses.StartAsync();
        await using var first = await NginxService.StartAsync("location / { return 200 frozen; }");
        await using var second = await NginxService.StartAsync("location / { return 200 well; }");
        await using var frozen = await AgentProcess.StartAsync(cluster.Nodes[0].Upstream, $"web/{first.Port}", "--connections", "1");
        await using var well = await AgentProcess.StartAsync(cluster.Nodes[1].Upstream, $"web/{second.Port}", "--connections", "1");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "x-pico-endpoint", "web" } } };
        await UntilAllShowAsync(status => status.Contains("\"upstreamCount\":2", StringComparison.Ordinal));

        // First before any stream is kept, so that the burst itself has to find out; then with kept streams.
        foreach (var hasKeptStreams in new[] { false, true })
        {
            await frozen.Process.FreezeAsync();
            var began = TimeProvider.System.GetTimestamp();
            if (hasKeptStreams)
            {
                await UntilAllShowAsync(status => status.Contains("\"ejected\"", StringComparison.Ordinal));
                output.WriteLine($"Left out at all nodes after {TimeProvider.System.GetElapsedTime(began).TotalSeconds:0.00} s.");
            }

            Assert.All(await BurstAsync(cluster.Nodes), answer => Assert.Equal("well", answer));

            frozen.Process.Signal(Sigcont);
            foreach (var node in new[] { cluster.Nodes[0], cluster.Nodes[2] })
                await node.Process.WaitUntilAsync("it uses the agent again", async _ => (await BurstAsync([node])).Contains("frozen"));
        }

        async Task UntilAllShowAsync(Predicate<string> wanted)
        {
            foreach (var node in cluster.Nodes)
                await node.Process.WaitUntilAsync("its status shows it", async _ => wanted((await Readiness.GetAsync(new(node.Admin, "/status"))).Replace(" ", "", StringComparison.Ordinal)));
        }

        // POST, since nobody may send that twice.
        Task<string[]> BurstAsync(IEnumerable<ServerProcess> nodes) => Task.WhenAll(nodes.SelectMany(node => Enumerable.Repeat(node, 100)).Select(async node =>
        {
            using var response = await http.PostAsync(node.Proxy, content: null, TestContext.Current.CancellationToken);
            return await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        }));
    }
}
