using System.Text.RegularExpressions;
using Pico.IntegrationTests.Failures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cluster;

/// <summary><see cref="Traffic"/> goes on while nodes and agents come and go. With PICO_TEST_FULL_SIZE set each node restarts three times.</summary>
[Collection(nameof(Alone))]
public sealed class ProductionTrafficTests(ITestOutputHelper output)
{
    private const int Sigkill = 9;
    private const int Sigterm = 15;
    private const int ExchangesToNotice = 500;

    private static readonly int Rounds = BalancedRestartTests.IsFullSize ? 3 : 1;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact(Timeout = 600_000)]
    public async Task EveryNode_RestartedInTurn_LosesNothing()
    {
        await using var busy = await BusyCluster.StartAsync("web,tcp", "web,tcp", "solo");
        var (cluster, traffic) = (busy.Cluster, busy.Traffic);

        for (var round = 0; round < Rounds; round++)
        {
            foreach (var node in cluster.Nodes)
            {
                await cluster.RestartAsync(node);
                await ClusterProcesses.WaitForTunnelsAsync([.. busy.Agents]);
            }
        }

        await StopAsync(traffic);
        Assert.True(traffic.Log.Failures.Count == 0, busy.Explain());
    }

    [Fact(Timeout = 420_000)]
    public async Task Node_Killed_FailsOnlyWhatWasInFlight()
    {
        await using var busy = await BusyCluster.StartAsync("web,tcp", "web,tcp", "solo");
        var (cluster, traffic) = (busy.Cluster, busy.Traffic);

        var (killed, others) = (cluster.Nodes[0], cluster.Nodes.Skip(1).ToArray());
        killed.Process.Signal(Sigkill);
        var since = TimeProvider.System.GetTimestamp();
        var asking = Task.WhenAll(others.SelectMany(node => new[] { "web", "solo" }, (node, endpoint) => AskAsync(node, endpoint, since)));
        await killed.Process.WaitForExitAsync(Patience);
        var gone = traffic.Log.Now;
        var first = await asking;
        var enough = traffic.Log.Exchanges + ExchangesToNotice;
        await Eventually.TrueAsync("the other nodes go on serving", Patience, () => traffic.Log.Exchanges >= enough);
        await Task.WhenAll(others.Select(node => AskAsync(node, "web", since)));
        var noticed = traffic.Log.Now;
        await traffic.WaitAsync(TimeSpan.FromSeconds(9));
        await cluster.ReplaceAsync(killed);
        var back = traffic.Log.Now;
        // Nodes choose tunnels at random, and agents back off between refusals.
        await Eventually.TrueAsync("the node that came back has its share of tunnels", TimeSpan.FromMinutes(3), async _ =>
            await Task.WhenAll(cluster.Nodes.Select(ClusterProcesses.CountTunnelsAsync)) is var counts && counts.Max() - counts.Min() <= 1);
        var even = traffic.Log.Now - back;

        await StopAsync(traffic);
        output.WriteLine($"The node was back at {back.TotalSeconds:F1} s, and had its share of tunnels {even.TotalSeconds:F1} s later.");
        output.WriteLine($"Killed at {gone.TotalSeconds:F2} s; the first requests after that took {string.Join(", ", first.Select(f => $"{f.TotalMilliseconds:F0} ms"))}.");
        // A post on a stream through that node is lost, and not repeated, until its own node has read that the link is broken.
        var later = traffic.Log.Failures.Where(f => f.Began > (f.What == "posts" ? noticed : gone)).ToList();
        Assert.True(later.Count == 0, $"{string.Join('\n', later)}\n{busy.Explain()}");
    }

    [Fact(Timeout = 240_000)]
    public async Task Agent_Stopped_LosesNothingThatAnotherServes()
    {
        const string All = "web,tcp,solo";
        await using var busy = await BusyCluster.StartAsync(All, All);

        await StopAsync(busy.Agents[0]);
        await busy.StartAgentAsync(All);
        await StopAsync(busy.Agents[1]);

        await StopAsync(busy.Traffic);
        Assert.True(busy.Traffic.Log.Failures.Count == 0, busy.Explain());
    }

    [Fact(Timeout = 240_000)]
    public async Task Agent_Killed_IsKnownToEveryNodeWithoutAPingTimeout()
    {
        await using var cluster = await ClusterProcesses.StartAsync();
        await using var services = await TrafficServices.StartAsync();
        await using var agent = await cluster.StartAgentAsync("only", $"web/{services.Web}");
        foreach (var node in cluster.Nodes)
            await Eventually.TrueAsync("it is served", Patience, async _ => (await CurlAsync(node, "web")).Text == "ok");

        agent.Process.Signal(Sigkill);
        var since = TimeProvider.System.GetTimestamp();
        foreach (var node in cluster.Nodes)
        {
            await Eventually.TrueAsync("nobody serves it", Patience, async _ =>
                (await Curl.RunAsync([new Uri(node.Admin, "/status/endpoints/web").ToString()])).Status == 404);
        }

        var known = TimeProvider.System.GetElapsedTime(since);
        output.WriteLine($"All nodes knew it within {known.TotalMilliseconds:F0} ms.");
        await Eventually.TrueAsync("both tunnels have ended by their closed connections", Patience, () => Regex.Count(cluster.Log(), "agent only .*ended .TransportLost") >= 2);
        Assert.All(await Task.WhenAll(cluster.Nodes.Select(node => CurlAsync(node, "web"))), answer => answer.IsPicoError(502, "no_available_upstreams"));
    }

    /// <summary>How long it takes from <paramref name="since"/> until the first request through a node is answered. One try: it must succeed.</summary>
    private static async Task<TimeSpan> AskAsync(ServerProcess node, string endpoint, long since)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Add("x-pico-endpoint", endpoint);
        Assert.Equal("ok", await http.GetStringAsync(node.Proxy, TestContext.Current.CancellationToken));
        return TimeProvider.System.GetElapsedTime(since);
    }

    private static Task<CurlResponse> CurlAsync(ServerProcess node, string endpoint) => Curl.RunAsync(["-H", $"x-pico-endpoint: {endpoint}", node.Proxy.ToString()]);

    private async Task StopAsync(Traffic traffic)
    {
        await traffic.StopAsync();
        output.WriteLine(traffic.Log.ToString());
    }

    private static async Task StopAsync(AgentProcess agent)
    {
        agent.Process.Signal(Sigterm);
        Assert.Equal(0, await agent.Process.WaitForExitAsync(TimeSpan.FromSeconds(30)));
    }
}
