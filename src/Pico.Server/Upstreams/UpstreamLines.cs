namespace Pico.Server.Upstreams;

/// <summary>What a node knows of the line between an upstream's node and its agent.</summary>
internal static class UpstreamLines
{
    /// <summary>True while the upstream's tunnel, which ends at this node, has no connection.</summary>
    public static bool IsResuming(this Upstream upstream) => upstream is LocalUpstream { Tunnel.IsResuming: true };

    /// <summary>False if the upstream's tunnel is known to end with its connection.</summary>
    public static bool MayResume(this Upstream upstream) => upstream is LocalUpstream { Tunnel.CanResume: true } || upstream.NodeId.Length > 0;

    /// <summary>A sentence for a time-out that the line has caused; null if the line is not known to be at fault.</summary>
    public static string? ExplainLine(this Upstream upstream, EndpointUpstreams endpoint)
    {
        var trouble = upstream is LocalUpstream local ? local.Tunnel.LineTrouble : LatestOf(upstream, endpoint).IsSilent ? "is silent" : null;
        return trouble is null ? null : $"The line to the agent of '{upstream.EndpointId}' {trouble}.";
    }

    // When another node reports a silent line, a new upstream replaces the one that requests in flight still hold.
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
