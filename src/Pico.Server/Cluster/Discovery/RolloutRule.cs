using Pico.Model;
using Pico.Server.Cluster.Members;

namespace Pico.Server.Cluster.Discovery;

/// <summary>
/// A rollout does not replace better servers. While its Deployment has a ready, non-terminating pod of another revision, a new server waits until
/// (1) it has joined a ready server and reaches it over TCP, (2) it has its issuer's keys, if a ready server has them,
/// and (3) it can record endpoint IDs.
/// Pods of the same revision hold up nobody, because after a power cut, dead pods can count as ready for a long time.
/// </summary>
internal static class RolloutRule
{
    private const string OpenPort = "Allow TCP and UDP on the gossip port between the server pods.";
    private const string Paused = "The rollout is paused: ";
    private const string Override = "To override this check, delete all old server pods.";

    // Earlier servers admit agents without the registry of endpoint IDs. Only this release fills the record while they run.
    private static readonly Version OldestPeer = new(0, 16, 0);

    /// <summary>Returns why the server must stay unready beside a member that is too old, with or without Kubernetes; otherwise null.</summary>
    public static string? FindUnsupported(IReadOnlyList<GossipMember> members)
    {
        // A lingering server admits nobody, and can stay for hours.
        var old = members.Where(static member => !member.IsLingering && AgentVersions.Of(member.Software) is { } version && version < OldestPeer)
            .MinBy(static member => member.NodeId, StringComparer.Ordinal);
        return old is null
            ? null
            : $"{Paused}server {old.NodeId} runs version {AgentVersions.Of(old.Software)}, which is too old. Upgrade all servers to {OldestPeer} first.";
    }

    /// <summary>Returns why a server that takes no agents yet must leave them to a ready member, of whatever revision; null if there is none.</summary>
    public static string? FindHoldForUnread(IReadOnlyList<GossipMember> members, string unread) =>
        members.Any(static member => member.IsReady) ? $"The server takes no agents: {unread}." : null;

    /// <summary>Returns why the server must stay unready, or null.</summary>
    /// <param name="self">This server.</param>
    /// <param name="pods">All pods that the selector matches.</param>
    /// <param name="members">The servers that it has joined.</param>
    /// <param name="missingKeys">Why it lacks its issuer's keys; null if it has them, or needs none.</param>
    /// <param name="obstacle">Why it cannot record endpoint IDs; otherwise null.</param>
    public static string? FindHold(
        GossipMember self, IReadOnlyList<DiscoveredNode> pods, IReadOnlyList<GossipMember> members, string? missingKeys, string? obstacle = null)
    {
        if (pods.FirstOrDefault(self.RunsIn) is not { Revision.Length: > 0 } own)
            return null;
        var old = pods.Where(pod => pod.Workload == own.Workload && pod.Revision != own.Revision)
            .Where(static pod => pod is { IsReady: true, IsLeaving: false, Revision.Length: > 0 })
            .MinBy(static pod => pod.NodeId, StringComparer.Ordinal);
        if (old is null)
            return null;

        var ready = FindReady(pods, members);
        if (ready.Count == 0) // 1
        {
            return $"The rollout is paused: this server has not joined a ready server, such as {old.NodeId} ({string.Join(", ", old.Addresses)}). "
                + $"{OpenPort} {Override}";
        }

        // Gossip alone proves too little. A policy that blocks only ingress takes the packets of two servers that greet each other for replies.
        if (!ready.Exists(IsConnected)) // 1
        {
            var name = ready.Select(static member => member.NodeId).Min(StringComparer.Ordinal);
            return $"The rollout is paused: this server gossips with server {name} over UDP, but cannot connect to it over TCP. {OpenPort} {Override}";
        }

        if (obstacle is not null) // 3
            return Paused + obstacle;

        var better = ready.Where(static member => member.HasIssuerKeys).MinBy(static member => member.NodeId, StringComparer.Ordinal);
        if (missingKeys is null || better is null) // 2
            return null;
        // The cause comes last, since gossip shortens a long text.
        return $"The rollout is paused: server {better.NodeId} has the keys of this cluster's ServiceAccount issuer, but this server does not. "
            + $"{Override} {missingKeys}";
    }

    /// <summary>The third condition for a server that does not know the pods. Any ready server may then be one that it would replace.</summary>
    public static string? FindHoldWithoutPods(IReadOnlyList<GossipMember> members, string? obstacle) =>
        obstacle is not null && members.Any(static member => member.IsReady) ? Paused + obstacle : null;

    /// <summary>True if the members' own announcements meet the first two conditions, so that a slow list of pods is not worth waiting for.</summary>
    public static bool IsMetWithoutPods(IReadOnlyList<GossipMember> members, string? missingKeys) =>
        members.Any(static member => member.IsReady && IsConnected(member)) && (missingKeys is null || !members.Any(static member => member.HasIssuerKeys));

    /// <summary>True while the first condition depends on a TCP probe that has not ended.</summary>
    public static bool AwaitsProbe(IReadOnlyList<DiscoveredNode> pods, IReadOnlyList<GossipMember> members)
    {
        var ready = FindReady(pods, members);
        return !ready.Exists(IsConnected) && ready.Exists(static member => member.TcpProbe == TcpProbeResult.Pending);
    }

    private static List<GossipMember> FindReady(IReadOnlyList<DiscoveredNode> pods, IReadOnlyList<GossipMember> members) =>
        [.. members.Where(member => pods.Any(pod => pod.IsReady && member.RunsIn(pod)))];

    private static bool IsConnected(GossipMember member) => member.TcpProbe == TcpProbeResult.Connected;
}
