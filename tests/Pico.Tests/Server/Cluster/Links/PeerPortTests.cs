using Microsoft.Extensions.Logging;
using Pico.Server.Admin.Status;
using Pico.Server.Cluster;
using Pico.Server.Cluster.Links;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Server.Cluster.Links;

/// <summary>A server gossips over UDP, and its port takes no TCP connection.</summary>
public sealed class PeerPortTests
{
    private const string Warning = "gossips over UDP";

    // Nobody else takes the port at this address while it is closed.
    private static readonly Action<ServerOptions> OwnAddress = options => options.Cluster.BindAddress = "127.0.181.1:0";

    private readonly RecordingLogger _log = new();

    [Slow(OnlyWaits = true)]
    [Fact]
    public async Task Port_ThatIsClosedFromTheStart_IsNamedWithoutAClient_UntilItOpens()
    {
        await using var cluster = await TestCluster.StartAsync(1, OwnAddress);
        var (closed, address) = (cluster[0], cluster[0].Server.ClusterAddress);
        closed.Get<ClusterPort>().Release();
        await using var other = await JoinAsync("other", closed);

        await _log.WaitForAsync($"Server node-0 {Warning}, but TCP connections to {address} fail", Site.Patience);

        var status = await other.StatusAsync(s => s.Nodes[1].LinkError is not null);
        Assert.Contains($"Open TCP port {address.Port}", status.Nodes[1].LinkError, StringComparison.Ordinal);
        using (var overview = await other.AdminAsync("/status?scope=cluster"))
        {
            var summary = (await overview.Content.ReadFromJsonAsync(StatusJson.Default.ServerStatus, TestContext.Current.CancellationToken))!.Cluster!;
            Assert.Equal(status.Nodes[1].LinkError, Assert.Single(summary.Problems).Reason);
        }

        Assert.All(status.Nodes, node => Assert.Equal("ready", node.State));
        Assert.Equal(LogLevel.Warning, Assert.Single(_log.Messages, line => line.Message.Contains(Warning, StringComparison.Ordinal)).Level);

        closed.Get<ClusterPort>().Bind(address);
        closed.Get<ClusterPort>().Start(closed.Get<ICluster>().Gossip!);
        await _log.WaitForAsync("Server node-0 now accepts TCP connections", Site.Patience);
        await other.StatusAsync(s => s.Nodes[1].LinkError is null);
    }

    [Slow(OnlyWaits = true)]
    [Fact]
    public async Task Servers_ThatAreReplacedOrCrash_AreNotReported()
    {
        await using var cluster = await TestCluster.StartAsync(3, loggers: _log);
        var witness = cluster[0];

        await cluster[1].Server.StopAsync(TestContext.Current.CancellationToken);
        await using var successor = await JoinAsync("node-1", witness);
        await witness.StatusAsync(s => s.Nodes.Count(node => node.State == "ready") == 3);
        using (await witness.AdminAsync("/status?node=node-2"))
            await cluster[2].KillAsync();

        // The lost link is dialled again, which starts the check. That ends when the gossip gives the server up.
        await _log.WaitForAsync("Cannot open a peer link to node-2", Site.Patience);
        var status = await witness.StatusAsync(s => s.Nodes.Any(node => node is { Id: "node-2", State: "failed" }));

        Assert.All(status.Nodes, node => Assert.Null(node.LinkError));
        Assert.DoesNotContain(Warning, _log.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Site.Ways), MemberType = typeof(Site))]
    public async Task Request_ThatCannotBeRelayed_DoesNotBlameTheService(string way)
    {
        await using var site = await Site.StartAsync(way, nodes: 2, options => options.Proxy.RestartWait = TimeSpan.Zero);
        await site.AddAgentAsync("web", await site.AddServiceAsync());
        site.Cluster[0].Get<ClusterPort>().Dispose();
        await site.Cluster[0].Get<LinkAcceptor>().CloseAsync(new CancellationToken(canceled: true));
        await site.AskAsync("GET web/"); // it may still meet the link that is closing

        var answer = await site.AskAsync("GET web/");

        Assert.Equal("502 upstream_unreachable", answer.Outcome);
        Assert.Contains("gossip port", answer.Body, StringComparison.Ordinal);
        Assert.DoesNotContain("service listens", answer.Body, StringComparison.Ordinal);
    }

    private Task<TestServer> JoinAsync(string id, TestServer member) => TestServer.StartAsync(
        options =>
        {
            options.NodeId = id;
            options.Cluster.BindAddress = "127.0.0.1:0";
            options.Cluster.Join = [member.Server.ClusterAddress.ToString()];
            options.Cluster.Key = member.Get<ClusterOptions>().Key;
        },
        _log);
}
