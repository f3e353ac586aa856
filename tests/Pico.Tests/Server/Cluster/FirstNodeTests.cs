using System.Net;
using System.Net.Sockets;
using Pico.Server.Errors;
using Pico.Server.Hosting;
using Pico.Tests.Fixtures.Agent;
using Pico.Tests.Fixtures.Server;
using Pico.Tunnel.Protocol;
using TestService = Pico.Tests.Fixtures.Server.TestService;

namespace Pico.Tests.Server.Cluster;

/// <summary>Nodes that are told of no others.</summary>
public sealed class FirstNodeTests
{
    private const string KeyCommand = "openssl rand -base64 32 > gossip.key";

    [Fact]
    public async Task FirstNode_IsReadyAtOnce_AndOneClusterWithWhoJoinsIt()
    {
        using var log = new RecordingLogger();
        await using var first = await LaunchAsync("first", log);
        using (var ready = await first.AdminAsync("/ready"))
            Assert.Equal(HttpStatusCode.OK, ready.StatusCode);
        Assert.Equal(first.Server.ClusterAddress.ToString(), Assert.Single((await first.StatusAsync()).Nodes).Address);
        Assert.DoesNotContain("pico_cluster_peers", await MetricsAsync(first), StringComparison.Ordinal);

        await using var second = await LaunchAsync("second", log, first.Server.ClusterAddress.ToString());
        await using var agent = await TestAgent.ConnectAsync(second, serve: TestService.Answering("from the second"));
        Assert.Null(await agent.RegisterAsync("web", EndpointProtocol.Http));

        await second.StatusAsync(s => s.Nodes.Count(n => n.State == "ready") == 2);
        await first.StatusAsync(s => s.Nodes.Count(n => n.State == "ready") == 2 && s.Endpoints.Any(e => e.Id == "web"));
        // The exporter repeats its last answer for a moment.
        await Eventually.TrueAsync(async () => (await MetricsAsync(first)).Contains("pico_cluster_peers", StringComparison.Ordinal));
        var warning = Assert.Single(log.Messages, m => m.Message.Contains("has joined without a gossip key", StringComparison.Ordinal)).Message;
        Assert.Contains("second", warning, StringComparison.Ordinal);
        Assert.Contains(KeyCommand, warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task FirstNode_WithAKey_SaysNothingOfOneThatIsMissing()
    {
        var key = TestCluster.CreateKey();
        using var log = new RecordingLogger();
        await using var first = await LaunchAsync("first", log, configure: o => o.Cluster.Key = key);
        await using var second = await LaunchAsync("second", log, first.Server.ClusterAddress.ToString(), o => o.Cluster.Key = key);

        await first.StatusAsync(s => s.Nodes.Count == 2);

        Assert.DoesNotContain(log.Messages, m => m.Message.Contains("gossip key", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(SocketType.Stream, ProtocolType.Tcp)]
    [InlineData(SocketType.Dgram, ProtocolType.Udp)]
    public async Task FirstNode_WhoseGossipPortIsTaken_ServesAloneAndSaysWhy(SocketType type, ProtocolType protocol)
    {
        using var taken = new Socket(AddressFamily.InterNetwork, type, protocol);
        taken.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        if (type == SocketType.Stream)
            taken.Listen();
        var address = taken.LocalEndPoint!.ToString()!;
        using var log = new RecordingLogger();

        await using var server = await LaunchAsync("first", log, configure: o => o.Cluster.BindAddress = address);

        using var ready = await server.AdminAsync("/ready");
        Assert.Equal(HttpStatusCode.OK, ready.StatusCode);
        Assert.Contains(log.Messages, m => m.Message.Contains($"cluster.bind-addr: cannot listen on '{address}': the address is already in use.", StringComparison.Ordinal));
        Assert.Throws<InvalidOperationException>(() => server.Server.ClusterAddress);
        var refused = await Assert.ThrowsAsync<ServerStartException>(() => LaunchAsync("second", log, "127.0.0.1:9", o => o.Cluster.BindAddress = address));
        Assert.Contains("cluster.bind-addr", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task FirstNode_WhoseKeysCannotBeRead_OpensNoPortWithoutThem()
    {
        using var folder = new TempFolder();
        var file = folder.Write("gossip.key", "no key\n");
        using var log = new RecordingLogger();

        await using var server = await LaunchAsync("first", log, configure: o => o.Cluster.KeyFiles = [file]);

        Assert.Throws<InvalidOperationException>(() => server.Server.ClusterAddress);
        Assert.Contains(log.Messages, m => m.Message.Contains("standalone", StringComparison.Ordinal) && m.Message.Contains(file, StringComparison.Ordinal));
    }

    [Fact]
    public async Task FirstNode_YieldsItsGossipPortToANodeOfACluster_WhichYieldsItToNobody()
    {
        using var log = new RecordingLogger();
        await using var first = await LaunchAsync("first", log);
        var address = first.Server.ClusterAddress.ToString();
        using (var program = new TcpListener(first.Server.ClusterAddress)) // the port is held by UDP alone
            program.Start();

        await using var member = await LaunchAsync("member", log, "127.0.0.1:9", o => (o.Cluster.BindAddress, o.Cluster.JoinTimeout) = (address, TimeSpan.FromMilliseconds(100)));
        await Assert.ThrowsAsync<ServerStartException>(() => LaunchAsync("another", log, "127.0.0.1:9", o => o.Cluster.BindAddress = address));
        await using var joining = await LaunchAsync("joining", log, address);

        await member.StatusAsync(s => s.Nodes.Count(n => n.State == "ready") == 2);
        Assert.Single((await first.StatusAsync()).Nodes);
    }

    [Fact]
    public async Task FirstNode_ThatHearsStrangersOrNodesWithAnotherKey_GoesOnWaiting()
    {
        using var log = new RecordingLogger();
        await using var first = await LaunchAsync("first", log, configure: o => o.Cluster.Key = TestCluster.CreateKey());
        await SendAsAStrangerAsync(first.Server.ClusterAddress);
        await using var other = await LaunchAsync(
            "other", log, first.Server.ClusterAddress.ToString(), o => (o.Cluster.Key, o.Cluster.JoinTimeout) = (Convert.ToBase64String([.. Enumerable.Repeat((byte)1, 32)]), TimeSpan.FromSeconds(1)));

        await Eventually.TrueAsync(() => log.Messages.Any(m => m.Message.StartsWith("No other server was found", StringComparison.Ordinal)));

        // The node handles one packet after the other. Once it has taken this one, it has handled all before.
        await SendAsAStrangerAsync(first.Server.ClusterAddress);
        Assert.DoesNotContain("pico_cluster_peers", await MetricsAsync(first), StringComparison.Ordinal);
        Assert.Single((await first.StatusAsync()).Nodes);

        // Its port is still one that yields.
        await using var member = await LaunchAsync(
            "member", log, "127.0.0.1:9", o => (o.Cluster.BindAddress, o.Cluster.JoinTimeout) = (first.Server.ClusterAddress.ToString(), TimeSpan.FromMilliseconds(100)));
        Assert.Equal(first.Server.ClusterAddress, member.Server.ClusterAddress);
    }

    [Fact]
    [Slow(OnlyWaits = true)] // the port opens again after ten seconds, and the gossip then needs a running clock
    public async Task FirstNode_WhoseKeysCannotBeReadWhenSomebodyKnocks_IsJoinedOnceTheyCan()
    {
        using var folder = new TempFolder();
        var key = TestCluster.CreateKey();
        var file = folder.Write("gossip.key", key);
        using var log = new RecordingLogger();
        await using var first = await LaunchAsync("first", log, configure: o => o.Cluster.KeyFiles = [file]);
        File.Delete(file);
        await using var second = await LaunchAsync("second", log, first.Server.ClusterAddress.ToString(), o => (o.Cluster.Key, o.Cluster.JoinTimeout) = (key, TimeSpan.FromMilliseconds(100)));
        await Eventually.TrueAsync(() => log.Messages.Any(m => m.Message.Contains("could not", StringComparison.Ordinal) && m.Message.Contains(file, StringComparison.Ordinal)));

        folder.Write("gossip.key", key);

        await second.StatusAsync(s => s.Nodes.Count(n => n.State == "ready") == 2);
    }

    private static Task<TestServer> LaunchAsync(string id, RecordingLogger log, string? join = null, Action<ServerOptions>? configure = null) => TestServer.LaunchAsync(
        options =>
        {
            options.NodeId = id;
            options.Cluster.BindAddress = "127.0.178.1:0"; // only UDP holds the number, so another test could take its TCP port on 127.0.0.1
            options.Cluster.Join = join is null ? [] : [join];
            configure?.Invoke(options);
        },
        log);

    /// <summary>Sends a packet that is no gossip, and waits until the kernel's queue of that port is empty.</summary>
    private static async Task SendAsAStrangerAsync(IPEndPoint address)
    {
        using var stranger = new UdpClient();
        await stranger.SendAsync("no gossip"u8.ToArray(), address, TestContext.Current.CancellationToken);
        var local = $"{BitConverter.ToUInt32(address.Address.GetAddressBytes()):X8}:{address.Port:X4}";
        await Eventually.TrueAsync(() => File.ReadLines("/proc/net/udp")
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Any(columns => columns[1] == local && columns[4].EndsWith(":00000000", StringComparison.Ordinal)));
    }

    private static async Task<string> MetricsAsync(TestServer server)
    {
        using var response = await server.AdminAsync("/metrics");
        return await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
    }
}
