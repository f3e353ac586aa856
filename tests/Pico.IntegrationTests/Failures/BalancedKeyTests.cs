using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

[Collection(nameof(Alone))]
public sealed class BalancedKeyTests(ITestOutputHelper output)
{
    [Fact(Timeout = 400_000)]
    public async Task GossipKeys_RotatedOnAllNodesAndThenWrongOnOne_FailNoRequest()
    {
        await using var cluster = new BalancedCluster();
        await cluster.StartAsync();
        await using var load = SteadyLoad.Start(BalancedRestartTests.Rate, _ => cluster.AskAsync());
        await RotateAsync(cluster);

        await cluster.StopAsync(2);
        cluster.SetKeys(2, cluster.Key);
        var wrong = cluster.Launch(2);
        await wrong.Process.WaitUntilAsync("it names the key", () => wrong.Process.Log.Contains("has a different gossip key", StringComparison.Ordinal));
        var enough = load.Count + (15 * BalancedRestartTests.Rate);
        await wrong.Process.WaitUntilAsync("the join time-out and two checks of HAProxy are over", () => load.Count > enough);

        await load.StopAsync();
        output.WriteLine($"{load.Failures.Count} of {load.Count} requests failed.");
        Assert.Empty(load.Failures);
        Assert.Matches("(?s)^HTTP/1.1 503.*has a different gossip key", (await Curl.RunAsync(["-i", $"{wrong.Admin}ready"])).Text);
        Assert.Matches("not ready: .*has a different gossip key", (await PicoProgram.RunAsync("status", "--server", wrong.Admin.ToString())).Text);
    }

    private static async Task RotateAsync(BalancedCluster cluster)
    {
        await using var checks = SteadyLoad.Start(10, i => Readiness.GetAsync(new(cluster.Nodes[i % 3].Admin, "/ready")));
        var next = BalancedCluster.NewKey();
        string[][] steps = [[cluster.Key, next], [next, cluster.Key], [next]];
        foreach (var (step, keys) in steps.Index())
        {
            for (var i = 0; i < cluster.Nodes.Length; i++)
            {
                cluster.SetKeys(i, keys);
                if (step > 0) // once is enough to show that a node reads its file by itself
                    cluster.Nodes[i].Process.Reload();
            }

            foreach (var node in cluster.Nodes)
                await node.Process.WaitUntilAsync("it has read the keys", () => node.Process.Log.AsSpan().Count("The gossip keys changed") > step);
        }

        await checks.StopAsync();
        Assert.Empty(checks.Failures);
    }
}
