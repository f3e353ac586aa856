using System.Net;
using Pico.Server.Cluster.Members;

namespace Pico.Server.Cluster.Discovery;

/// <summary>
/// Finds the servers that get traffic but are no members: their pods are ready and not terminating, but gossip has not reached them for a minute.
/// That is measured by this server's clock, since a pod's timestamps come from another machine's.
/// Only pods of this server's own Deployment count, because the selector may match other programs too. Thread-safe.
/// </summary>
internal sealed class MissingServers(DiscoveredNodes pods, PeerDirectory peers)
{
    /// <summary>Longer than a join takes, and than Kubernetes takes by default to notice a failed node.</summary>
    internal static readonly TimeSpan Grace = TimeSpan.FromMinutes(1);

    private GossipMember? _self;

    /// <summary>Begins to follow the members.</summary>
    /// <param name="self">This server.</param>
    public void Start(GossipMember self)
    {
        _self = self;
        peers.Went += (peer, _) =>
        {
            foreach (var pod in pods.All.Where(GossipMember.Of(peer).RunsIn))
                pods.RestartReadyTime(pod.Instance);
        };
    }

    /// <summary>The missing servers in the order of their names. None while the watch is down, since their pods may be gone.</summary>
    public IReadOnlyList<MissingServer> Find()
    {
        var all = pods.All;
        // A server that does not recognize its own pod would not recognize those of its peers either.
        if (_self is not { } self || pods.Watch is not { HasListed: true, DownSince: null } || all.FirstOrDefault(self.RunsIn) is not { } own)
            return [];
        List<GossipMember> members = [self, .. peers.All.Select(GossipMember.Of)];
        return
        [
            .. all.Where(pod => pod.Workload == own.Workload && !members.Exists(member => member.RunsIn(pod)))
                .Select(pod => new MissingServer(pod.NodeId, pod.Addresses, pods.ReadyTimeOf(pod.Instance)))
                .Where(static server => server.MissingFor >= Grace)
                .OrderBy(static server => server.Name, StringComparer.Ordinal),
        ];
    }
}

/// <summary>A ready server pod that is no member.</summary>
/// <param name="Name">The pod's name.</param>
/// <param name="Addresses">Its addresses.</param>
/// <param name="MissingFor">How long it has been ready without being a member.</param>
internal sealed record MissingServer(string Name, IReadOnlyList<IPAddress> Addresses, TimeSpan MissingFor)
{
    /// <summary>The problem and its remedy.</summary>
    public string Explain() =>
        $"The pod ({string.Join(", ", Addresses)}) is Ready in Kubernetes, but has not been a member of this server's cluster for a minute, "
        + "so requests cannot pass between the two. Allow TCP and UDP on the gossip port between the server pods, and check the pod's node.";
}
