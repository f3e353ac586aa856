using System.Text;
using Microsoft.Extensions.Logging;
using Pico.Server.Cluster.Members;
using Pico.Server.Cluster.Relaying;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Cluster.Routes;

/// <summary>
/// What other nodes have, in the route table. Called by the gossip's thread only, but for <see cref="Sort"/>. What concerns all routes of a node looks at every endpoint there is,
/// which is rare, and costs no memory for each.
/// </summary>
internal sealed partial class RemoteRoutes(RouteTable routes, OpenStreams streams, TimeProvider time, ILogger<RemoteRoutes> logger)
{
    /// <summary>A node has upstreams of an endpoint, or another number of them.</summary>
    public void Set(PeerNode peer, ReadOnlySpan<byte> key, RouteValue route)
    {
        if (route.IsByAgent)
        {
            Remove(peer, key);
            return;
        }

        var agent = TakeAgent(ref key);
        var isKnown = routes.TryGet(key, out var endpoint);
        var former = isKnown ? Find(endpoint!, peer, agent) : null;
        if (former?.Protocol == route.Protocol && former.Withdrawals == route.Withdrawals && former.Traits == route.Traits && former.Policy == route.Policy)
        {
            if (former.Update(route))
                endpoint!.KnownTraffic?.ForgetUnreachable();
            return;
        }

        // One text for an endpoint, however many nodes have it.
        var id = isKnown ? endpoint!.EndpointId : Encoding.UTF8.GetString(key);
        if (!EndpointId.TryNormalize(id, out var normal))
            return;
        routes.AddRemote(new RemoteUpstream(peer, normal, agent, route, time) { Policy = route.Policy, Traits = route.Traits });
        if (former is null && agent != 0)
            peer.AgentRoutes++;
        if (former is not null)
            routes.Withdraw(former); // after that, so that there is always one; its idle streams may lead to what is gone
        if (isKnown && endpoint!.Protocol != route.Protocol)
            LogOtherProtocol(peer.Life.NodeId, id, route.Protocol, endpoint.Protocol);
    }

    /// <summary>A node has no upstream of an endpoint any more.</summary>
    public void Remove(PeerNode peer, ReadOnlySpan<byte> key)
    {
        var agent = TakeAgent(ref key);
        if (!routes.TryGet(key, out var endpoint) || Find(endpoint, peer, agent) is not { } upstream)
            return;
        routes.Withdraw(upstream);
        if (agent != 0)
            peer.AgentRoutes--;
    }

    /// <summary>A node's record of an endpoint has other <paramref name="clients"/>; null if it has none, or if the node has lost its last tunnel.</summary>
    public void SetClients(PeerNode peer, string endpointId, ClientHashes? clients)
    {
        if (clients is null)
            peer.Clients.TryRemove(endpointId, out _);
        else
            peer.Clients[endpointId] = clients;
        // The gossip must not wait for thousands of aborts.
        ThreadPool.UnsafeQueueUserWorkItem(streams.ReviewClients, endpointId, preferLocal: false);
    }

    /// <summary>A node is gone.</summary>
    public void RemoveAll(PeerNode peer) => WithEach(peer, (_, upstream) => routes.Withdraw(upstream));

    /// <summary>A node is nearer or farther than it was. Any thread.</summary>
    public void Sort(PeerNode peer) => WithEach(peer, (endpoint, _) => routes.Sort(endpoint));

    /// <summary>A node has become usable or silent: opens that wait may choose anew. Any thread.</summary>
    public void NoteChanged(PeerNode peer) => WithEach(peer, static (endpoint, _) => endpoint.NoteChanged());

    /// <summary>A node drains: what is idle there would keep it waiting.</summary>
    public void CloseIdle(PeerNode peer) => WithEach(peer, static (_, upstream) => upstream.CloseIdle());

    private void WithEach(PeerNode peer, Action<EndpointUpstreams, Upstream> action)
    {
        foreach (var endpoint in routes.Endpoints)
        {
            foreach (var upstream in endpoint.Upstreams)
            {
                if ((upstream as RemoteUpstream)?.Peer == peer)
                    action(endpoint, upstream);
            }
        }
    }

    /// <summary>Takes the agent off the end of a key; 0 if it names none.</summary>
    private static ulong TakeAgent(ref ReadOnlySpan<byte> key)
    {
        var separator = key.IndexOf((byte)RouteValue.AgentSeparator);
        var agent = separator < 0 ? 0 : AgentKeys.Parse(Encoding.ASCII.GetString(key[(separator + 1)..]));
        if (agent != 0)
            key = key[..separator];
        return agent;
    }

    private static RemoteUpstream? Find(EndpointUpstreams endpoint, PeerNode peer, ulong agent)
    {
        foreach (var upstream in endpoint.Upstreams)
        {
            if (upstream is RemoteUpstream remote && remote.Peer == peer && remote.AgentKey == agent)
                return remote;
        }

        return null;
    }

    [LoggerMessage(2651, LogLevel.Warning,
        "Server {Node} serves {Endpoint} with protocol {Protocol}, but other upstreams use {Other}. Only one protocol gets traffic. "
        + "Give the services different endpoint IDs.")]
    private partial void LogOtherProtocol(string node, string endpoint, EndpointProtocol protocol, EndpointProtocol other);
}
