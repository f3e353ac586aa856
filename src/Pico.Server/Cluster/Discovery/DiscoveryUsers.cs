using Pico.Gossip;
using Pico.Model;
using Pico.Server.Auth.Ownership;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;

namespace Pico.Server.Cluster.Discovery;

/// <summary>Groups the parts that act on <see cref="ClusterOptions.Discovery"/>.</summary>
internal sealed class DiscoveryUsers(
    NodeIdentity node, RolloutGate rollout, MissingServers missing, NodeSeeker seeker, NodeEvictor evictor, EndpointOwnership ownership)
{
    /// <summary>Starts them. Call it before the server can have joined.</summary>
    public void Start(GossipNode gossip)
    {
        var self = new GossipMember(node.Id, node.Place, gossip.Self.Address.Address);
        rollout.Start(self, ownership.Record);
        missing.Start(self);
        seeker.Start(gossip);
        evictor.Start();
    }

    /// <summary>True for a server of a version before the record of IDs, unless it only lingers, which can take hours.</summary>
    public static bool AdmitsWithoutRecord(NodeFacts? server) => server is { Lingering: null } && AgentVersions.Of(server.Software) is { Major: 0, Minor: < 16 };

    /// <inheritdoc cref="MissingServers.Find"/>
    public IReadOnlyList<MissingServer> FindMissing() => missing.Find();
}
