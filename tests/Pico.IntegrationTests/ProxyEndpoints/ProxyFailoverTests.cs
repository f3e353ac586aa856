using Pico.Core.Customers;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;
using static Pico.IntegrationTests.ProxyEndpoints.SocksEcho;

namespace Pico.IntegrationTests.ProxyEndpoints;

/// <summary>A proxy endpoint's own port, at which the node reads the destination.</summary>
public sealed class ProxyFailoverTests
{
    private const int Sigcont = 18;

    [Fact]
    public async Task TwoAgents_OfWhichOneHasNoRouteToTheDestination_FailNoConnection()
    {
        await using var vendor = await Site.CreateAsync();
        await using var good = await Site.CreateAsync("", "10.2.0.5");
        await using var bad = await Site.CreateAsync();
        var secret = CustomerSecret.Create();
        await vendor.StartServerAsync(Fixtures.Customers.Record("acme", secret, ["net"]), ("acme-net", 1080));
        await good.StartAsync("Listening", Tool.Nc.Require(), "-lknv", "10.2.0.5", "5432");
        foreach (var site in new[] { bad, good })
        {
            await site.StartAgentAsync($$"""
                server: ws://{{await vendor.ConnectAsync(site)}}:8001
                token: {{secret}}
                endpoints: [{id: acme-net, address: "proxy://", allow: [10.2.0.0/24:5432]}]
                """);
        }

        var connections = await vendor.RunAsync(
            "set -e; for i in $(seq 20); do for x in 5 connect; do nc -z -X $x -x 127.0.0.1:1080 10.2.0.5 5432; done; done");
        var nowhere = await vendor.RunAsync("nc -z -X 5 -x 127.0.0.1:1080 10.2.0.6 5432; curl -s localhost:8003/metrics");

        connections.Succeeded();
        Assert.Contains("Host unreachable", nowhere.Error, StringComparison.OrdinalIgnoreCase);
        Assert.Matches("pico_tcp_connections_total.*destination_unreachable.* 1\n", nowhere.Text);
    }

    [Fact]
    public async Task Node_ThatRelays_TriesEachAgentOnce_AndTellsTheCause()
    {
        await using var ofFirst = Start();
        await using var ofSecond = Start();
        await using var cluster = await NodesWithAPort.StartAsync();
        var (port, closed, forbidden) = (cluster.Port, Ports.Free(), Ports.Free());
        await using var first = await AgentProcess.StartAsync(
            cluster.Nodes[0].Upstream, $"net/proxy://?allow=127.0.0.1:{ofFirst.Port}+127.0.0.1:{closed}", "--server", $"{cluster.Nodes[2].Upstream}");
        await ClusterProcesses.WaitForTunnelsAsync(first);
        await using var second = await AgentProcess.StartAsync(cluster.Nodes[1].Upstream, $"net/proxy://?allow=127.0.0.1:{ofSecond.Port}");
        var data = new string('x', 100_000);

        foreach (var node in cluster.Nodes)
        {
            await WaitUntilServedAsync(node, port, ofFirst.Port);
            await WaitUntilServedAsync(node, port, ofSecond.Port);
            for (var i = 0; i < 10; i++)
                Assert.Equal(Reply(0) + data, await ExchangeAsync(node.Proxy.Host, port, (i % 2 == 0 ? ofFirst : ofSecond).Port, data));
            Assert.Equal(Reply(5), await ExchangeAsync(node.Proxy.Host, port, closed));
            var before = await CountRefusedAsync(first);
            Assert.Equal(Reply(2), await ExchangeAsync(node.Proxy.Host, port, forbidden));
            Assert.Equal(before + 1, await CountRefusedAsync(first));
        }
    }

    [Fact]
    public async Task Greeting_IsAnsweredWithoutTheAgent_SoOnlyTheRequestCrossesTheLine()
    {
        await using var service = Start();
        var port = Ports.Free();
        await using var server = await ServerProcess.StartAsync("--proxy.ports", $"net=127.0.0.1:{port}");
        await using var agent = await AgentProcess.StartAsync(server.Upstream, $"net/proxy://?allow=127.0.0.1:{service.Port}");
        await agent.Process.FreezeAsync();

        await using var client = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{port}"));
        await client.SendAsync("\u0005\u0001\0");
        Assert.Equal(Welcome, await client.ReadTextAsync(2));
        agent.Process.Signal(Sigcont);
        foreach (var next in Request(service.Port))
            await client.SendAsync($"{next}");

        Assert.Equal(Reply(0), await client.ReadTextAsync(10));
    }

    private static async Task<int> CountRefusedAsync(AgentProcess agent)
    {
        const string Metric = "pico_agent_streams_refused_total";
        var line = (await Readiness.GetAsync(new(agent.Admin, "/metrics"))).Split('\n').Single(line => line.StartsWith(Metric, StringComparison.Ordinal));
        return int.Parse(line.Split(' ')[^1], System.Globalization.CultureInfo.InvariantCulture);
    }
}
