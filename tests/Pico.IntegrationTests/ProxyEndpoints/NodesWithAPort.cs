using System.Security.Cryptography;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.ProxyEndpoints;

/// <summary>Three nodes at 127.0.0.1, 127.0.0.2 and 127.0.0.3, each of which gives the endpoint <c>net</c> a port at its own address.</summary>
internal sealed class NodesWithAPort : IAsyncDisposable
{
    private NodesWithAPort()
    {
        var (proxy, upstream, admin, gossip) = (Ports.Free(), Ports.Free(), Ports.Free(), Ports.Free());
        var key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        Surroundings[] places = [Surroundings.Here, new() { Host = "127.0.0.2" }, new() { Host = "127.0.0.3" }];
        Nodes = Array.ConvertAll(places, place => ServerProcess.Launch(
            ServerAddresses.Of(place.Host, proxy, upstream, admin), place, "--node-id", $"node-{place.Host[^1]}", "--cluster.key", key,
            "--cluster.bind-addr", $"{place.Host}:{gossip}", "--cluster.join", "127.0.0.1,127.0.0.2", "--proxy.ports", $"net={place.Host}:{Port}"));
    }

    /// <summary>The endpoint's port.</summary>
    public int Port { get; } = Ports.Free();

    /// <summary>The nodes, by address.</summary>
    public ServerProcess[] Nodes { get; }

    /// <summary>Starts the nodes, and waits until they have joined.</summary>
    public static async Task<NodesWithAPort> StartAsync()
    {
        var cluster = new NodesWithAPort();
        await ServerProcess.WaitUntilJoinedAsync(cluster.Nodes);
        return cluster;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes)
            await node.DisposeAsync();
    }
}
