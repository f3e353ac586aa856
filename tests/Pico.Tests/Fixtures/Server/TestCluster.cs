using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Pico.Gossip;
using Pico.Server.Auth.Catalog;
using Pico.Server.Cluster.Links;
using Pico.Server.Cluster.Members;
using Pico.Server.Hosting;
using Pico.Tunnel;

namespace Pico.Tests.Fixtures.Server;

/// <summary>Real nodes in this process, on loopback, with gossip and links between them.</summary>
internal sealed class TestCluster : IAsyncDisposable
{
    private readonly List<TestServer> _nodes = [];

    /// <inheritdoc cref="CreateKey"/>
    public string Key { get; } = CreateKey();

    public TestServer this[int index] => _nodes[index];

    /// <summary>A gossip key for one test. With a shared key, its nodes could join another test's node that has reused a stopped node's port.</summary>
    public static string CreateKey() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(GossipKey.Length));

    /// <summary>Starts <paramref name="count"/> nodes, <c>node-0</c> and so on, and waits until each is ready and can reach the others.</summary>
    public static async Task<TestCluster> StartAsync(int count, Action<ServerOptions>? configure = null, ILoggerFactory? loggers = null, TimeProvider? time = null)
    {
        var cluster = new TestCluster();
        for (var i = 0; i < count; i++)
        {
            var (id, join) = ($"node-{i}", i == 0 ? "127.0.0.1" : cluster[0].Server.ClusterAddress.ToString());
            cluster._nodes.Add(await TestServer.LaunchAsync(options =>
            {
                options.NodeId = id;
                options.Cluster.BindAddress = "127.0.0.1:0";
                options.Cluster.Join = [join];
                options.Cluster.JoinTimeout = TimeSpan.FromMilliseconds(300);
                options.Cluster.Key = cluster.Key;
                configure?.Invoke(options);
            }, loggers, time));
        }

        await WaitUntilJoinedAsync(cluster._nodes);
        return cluster;
    }

    /// <summary>Waits until each of <paramref name="nodes"/> is ready and can reach the others.</summary>
    public static async Task WaitUntilJoinedAsync(IReadOnlyCollection<TestServer> nodes)
    {
        // One that has not read its resources stays unready beside the others.
        var hasUnread = nodes.Any(node => node.Get<EndpointCatalog>().ExplainUnread() is not null);
        foreach (var node in nodes)
            await node.StatusAsync(s => s.Nodes.Count(n => n.State == "ready" || (hasUnread && n.State == "starting")) == nodes.Count);
        // A node refuses a link from one that it has not heard of yet. Until that link is dialled again, each open on it fails at once.
        await Eventually.TrueAsync(() => nodes.SelectMany(node => node.Get<PeerDirectory>().All).All(peer => IsSettled(peer.Link)));
    }

    /// <summary>Waits until every node but those left out knows so many upstreams of an endpoint.</summary>
    public async Task KnowAsync(string endpoint, int upstreams, params int[] leftOut)
    {
        for (var i = 0; i < _nodes.Count; i++)
        {
            if (!leftOut.Contains(i))
                await _nodes[i].StatusAsync(s => (s.Endpoints.FirstOrDefault(e => e.Id == endpoint)?.Upstreams.Sum(u => u.Count) ?? 0) == upstreams);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
            await node.DisposeAsync();
    }

    // In this order, because an attempt that fails marks the link as down before it ends.
    private static bool IsSettled(PeerLink link) => AttemptOf(link) is null && !link.IsDown;

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_attempt")]
    private static extern ref TaskCompletionSource<TunnelConnection>? AttemptOf(PeerLink link);
}
