using System.Diagnostics.CodeAnalysis;
using Pico.Server.Upstreams.Pooling;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams;

/// <summary>The known state of an upstream's path, the network connection between its node and its agent.</summary>
internal static class UpstreamPaths
{
    private static readonly TimeSpan UsualProbeInterval = TimeSpan.FromSeconds(5);

    /// <summary>True while the upstream's tunnel, which ends at this node, has no connection.</summary>
    public static bool IsResuming(this Upstream upstream) => upstream is LocalUpstream { Tunnel.IsResuming: true };

    /// <summary>False if the upstream's tunnel is known to end with its connection.</summary>
    public static bool MayResume(this Upstream upstream) => upstream is LocalUpstream { Tunnel.CanResume: true } || upstream.NodeId.Length > 0;

    /// <summary>True while the path is known to be silent, judging by the upstream's replacement if it has one.</summary>
    public static bool IsPathSilent(this Upstream upstream, EndpointUpstreams endpoint) => LatestOf(upstream, endpoint).IsSilent;

    /// <summary>
    /// True if the path may have died while it was <paramref name="idle"/>: it counts as silent only once it is used.
    /// The tunnel's own node sees that the agent's probes have stopped. It tells other nodes, unless it does not watch the path.
    /// Then they must assume so after the same time.
    /// </summary>
    public static bool MayHaveDiedIdle(this Upstream upstream, TimeSpan idle) => upstream is LocalUpstream { Tunnel: var tunnel }
        ? tunnel.Remote.ProbeInterval > TimeSpan.Zero && tunnel.Silence > tunnel.Remote.ProbeInterval + Upstream.SilentAfter
        : !upstream.Traits.HasFlag(UpstreamTraits.WatchedWhileIdle) && idle > UsualProbeInterval + Upstream.SilentAfter;

    /// <summary>What this node tells the others about the path of its own upstream.</summary>
    public static UpstreamTraits PathTraits(this Upstream upstream)
    {
        var traits = upstream.IsSilent ? UpstreamTraits.Silent : UpstreamTraits.None;
        var isWatched = upstream is LocalUpstream { Protocol: EndpointProtocol.H2C, Tunnel.CanWatchWhileIdle: true };
        return isWatched ? traits | UpstreamTraits.WatchedWhileIdle : traits;
    }

    /// <summary>True if the endpoint has upstreams, and all of them are silent.</summary>
    public static bool AreAllSilent(this EndpointUpstreams endpoint)
    {
        var upstreams = endpoint.Upstreams;
        foreach (var upstream in upstreams)
        {
            if (!upstream.IsSilent)
                return false;
        }

        return !upstreams.IsEmpty;
    }

    /// <summary>False if all upstreams of the endpoint are known to lead to the one agent of <paramref name="upstream"/>.</summary>
    public static bool HasOtherAgent(this EndpointUpstreams endpoint, Upstream upstream)
    {
        var upstreams = endpoint.Upstreams;
        if (upstreams.Length == 1 && upstream.Weight == 1)
            return false;
        var agent = upstream.SoleAgent;
        foreach (var other in upstreams)
        {
            if (agent == 0 || other.SoleAgent != agent)
                return true;
        }

        return false;
    }

    /// <summary>
    /// True while the upstream's path is silent and another agent can serve. The same agent's other tunnels do not count, as they may be silent too.
    /// </summary>
    public static bool IsSilentBesideAnotherAgent(this Upstream upstream, EndpointUpstreams endpoint)
    {
        foreach (var other in upstream.IsPathSilent(endpoint) ? endpoint.Upstreams : [])
        {
            if (other is { IsOpen: true, IsEjected: false } && (other.SoleAgent == 0 || other.SoleAgent != upstream.SoleAgent))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Rents a pooled stream. Nodes do not probe quiet tunnels, and a request on a pooled stream cannot fail over if the tunnel is dead.
    /// So if another agent could serve, only a recently used stream is rented.
    /// </summary>
    public static bool TryRentIdle(this Upstream upstream, EndpointUpstreams endpoint, StreamReuse reuse, [NotNullWhen(true)] out TunnelStream? stream) =>
        upstream.Idle.TryRent(reuse == StreamReuse.Any && endpoint.HasOtherAgent(upstream) ? StreamReuse.Heard : reuse, out stream);

    /// <summary>A sentence for a time-out that the path has caused; null if the path is not known to be at fault.</summary>
    public static string? ExplainPath(this Upstream upstream, EndpointUpstreams endpoint)
    {
        var trouble = upstream is LocalUpstream local ? local.Tunnel.LineTrouble : upstream.IsPathSilent(endpoint) ? "is unresponsive" : null;
        return trouble is null ? null : $"The link to the agent of '{upstream.EndpointId}' {trouble}.";
    }

    // Returns the upstream's replacement, or else itself. When a node reports a silent path, its upstream is replaced, but requests still hold the old object.
    private static Upstream LatestOf(Upstream remote, EndpointUpstreams endpoint)
    {
        foreach (var upstream in remote.IsWithdrawn ? endpoint.Upstreams : [])
        {
            if (upstream.NodeId == remote.NodeId && upstream.AgentKey == remote.AgentKey)
                return upstream;
        }

        return remote;
    }
}
