using System.Text.Json;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.Page;

namespace Pico.IntegrationTests.Apps;

/// <summary>Replicas of applications with sessions, behind three nodes and a load balancer that gives each request to the next node.</summary>
[Collection(nameof(Alone))]
public sealed class ReplicaTests(Browser browser) : IAsyncDisposable
{
    private const int Sessions = 100;

    private readonly DisposableStack _started = new();
    private readonly List<AgentProcess> _agents = [];

    // One story, since starting the cluster and the replicas costs more than any of its parts.
    [Fact(Timeout = 720_000)]
    public async Task Sessions_WithTwoAndThreeReplicas_StayAtTheirsUntilItIsKilled()
    {
        // Open circuits hold a node for all of its grace period.
        var cluster = _started.Add(await ClusterProcesses.StartAsync(gracePeriod: "4s", options: ["--proxy.base-domain", Browser.Domain]));
        var idle = TimeSpan.FromMinutes(5);
        var front = _started.Add(await HAProxyService.StartAsync(cluster.Nodes, idle, idle, lines: "option redispatch 1"));

        await AddReplicaAsync(cluster);
        await AddReplicaAsync(cluster);
        await AssertNoSessionFailsAsync(front);
        var tabs = await OpenATabAtEachReplicaAsync(front);

        await AddReplicaAsync(cluster);
        await AssertNoSessionFailsAsync(front);
        tabs.AddRange(await OpenATabAtEachReplicaAsync(front));

        await AssertRollKeepsCircuitsAsync(cluster, tabs);

        await _agents[0].DisposeAsync();
        foreach (var (tab, circuit) in tabs)
        {
            var now = await BlazorApp.ClickAsync(tab);
            if (ReplicaOf(circuit) == "0")
                Assert.NotEqual("0", ReplicaOf(now));
            else
                Assert.Equal(circuit, now);
            // An open WebSocket stays where it is anyway; a new request shows where the cookie leads.
            Assert.Equal(ReplicaOf(now), await tab.Page.EvaluateAsync<string>("fetch('/replica').then(r => r.text())"));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _started.DisposeAsync();
    }

    private static Uri Url(HAProxyService front, string endpoint) => new($"http://{endpoint}.{Browser.Domain}:{front.Proxy.Port}/");

    private static string ReplicaOf(string circuit) => circuit.Split('/')[0];

    private static bool HasFailed(string session) => session.StartsWith(SessionClients.Failed, StringComparison.Ordinal);

    private async Task AddReplicaAsync(ClusterProcesses cluster)
    {
        var chat = _started.Add(await NodeService.StartAsync("socketio_service.js", "socket.io"));
        var mcp = _started.Add(await NodeService.StartAsync("mcp_service.js", "@modelcontextprotocol/sdk"));
        var blazor = _started.Add(await BlazorApp.StartAsync($"{_agents.Count}"));
        _agents.Add(_started.Add(await cluster.StartAgentAsync(
            $"replica-{_agents.Count}",
            $"chat/{chat.Port}?session=cookie,mcp/{mcp.Port}?host=localhost&session=header:mcp-session-id,blazor/{blazor.Port}?session=cookie,bare/{blazor.Port}")));
        await WaitUntilKnownAsync(cluster);
    }

    private async Task WaitUntilKnownAsync(ClusterProcesses cluster)
    {
        await ClusterProcesses.WaitForTunnelsAsync([.. _agents]);
        foreach (var node in cluster.Nodes)
        {
            await node.Process.WaitUntilAsync("it knows all four endpoints on both tunnels of every replica", async _ =>
            {
                using var status = JsonDocument.Parse(await Readiness.GetAsync(new(node.Admin, "/status/endpoints")));
                return status.RootElement.GetProperty("items").EnumerateArray().Count(e => e.GetProperty("upstreamCount").GetInt32() >= 2 * _agents.Count) == 4;
            });
        }
    }

    private async Task AssertNoSessionFailsAsync(HAProxyService front)
    {
        var kinds = await Task.WhenAll(
            SessionClients.NodeAsync("polling", Url(front, "chat"), Sessions),
            SessionClients.NodeAsync("mcp", Url(front, "mcp"), Sessions),
            SessionClients.BlazorAsync(Url(front, "blazor"), Sessions));
        Assert.All(kinds, sessions =>
        {
            var summary = string.Join(", ", sessions.CountBy(s => s));
            Assert.True(sessions.Length == Sessions && !sessions.Any(HasFailed) && sessions.Distinct().Count() == _agents.Count, summary);
            TestContext.Current.TestOutputHelper?.WriteLine(summary);
        });

        // Without the setting they do fail here.
        var failed = (await SessionClients.BlazorAsync(Url(front, "bare"), Sessions)).Count(HasFailed);
        Assert.NotEqual(0, failed);
        TestContext.Current.TestOutputHelper?.WriteLine($"Without a cookie {failed} of {Sessions} failed.");
    }

    private async Task<List<(Tab Tab, string Circuit)>> OpenATabAtEachReplicaAsync(HAProxyService front)
    {
        var tabs = new List<(Tab, string)>();
        for (var replica = 0; replica < _agents.Count; replica++)
        {
            // Without a circuit yet. One counts as load, and with one on each of its tunnels a replica would get no new client.
            var tab = _started.Add(await Tab.OpenAsync(browser, new(Url(front, "blazor"), "blank")));
            await Eventually.TrueAsync($"a new client gets replica {replica}", TimeSpan.FromSeconds(60), async _ =>
            {
                await tab.Page.Context.ClearCookiesAsync();
                return await tab.Page.EvaluateAsync<string>("fetch('/replica').then(r => r.text())") == $"{replica}";
            });
            await tab.Page.GotoAsync(Url(front, "blazor").AbsoluteUri);
            var circuit = await BlazorApp.ClickAsync(tab);
            Assert.Equal($"{replica}", ReplicaOf(circuit));
            tabs.Add((tab, circuit));
        }

        return tabs;
    }

    private async Task AssertRollKeepsCircuitsAsync(ClusterProcesses cluster, List<(Tab Tab, string Circuit)> tabs)
    {
        foreach (var node in cluster.Nodes)
        {
            await cluster.RestartAsync(node);
            await WaitUntilKnownAsync(cluster);
            foreach (var (tab, circuit) in tabs)
                Assert.Equal(circuit, await BlazorApp.ClickAsync(tab));
        }

        foreach (var (tab, _) in tabs)
            Assert.NotEqual(0, await tab.Page.EvaluateAsync<int>("reconnects"));
    }
}
