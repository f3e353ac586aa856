using Pico.Gossip;
using Pico.Server.Auth.Catalog;
using Pico.Server.Node;

namespace Pico.Server.Cluster.Discovery;

/// <summary>Groups the parts that act on <see cref="ClusterOptions.Discovery"/>.</summary>
internal sealed class DiscoveryUsers(
    NodeIdentity node, RolloutGate rollout, MissingServers missing, NodeSeeker seeker, NodeEvictor evictor, RegistrationRule registration)
{
    /// <summary>Starts them. Call it before the server can have joined.</summary>
    public void Start(GossipNode gossip)
    {
        var self = new GossipMember(node.Id, node.Place, gossip.Self.Address.Address);
        rollout.Start(self, registration);
        missing.Start(self);
        seeker.Start(gossip);
        evictor.Start();
    }

    /// <inheritdoc cref="MissingServers.Find"/>
    public IReadOnlyList<MissingServer> FindMissing() => missing.Find();
}
