namespace Pico.Server.Admin.Status;

/// <summary>A Kubernetes cluster whose pods serve an endpoint.</summary>
/// <param name="Name">The cluster's name, as in <see cref="TunnelStatus.Cluster"/>.</param>
/// <param name="Agents">How many of its agents serve the endpoint through an open tunnel.</param>
public sealed record ServingCluster(string Name, int Agents)
{
    /// <summary>Groups an endpoint's tunnels by cluster, in order of name.</summary>
    internal static IReadOnlyList<ServingCluster> Of(IEnumerable<TunnelStatus> tunnels) =>
    [
        .. tunnels.Where(static tunnel => tunnel is { Cluster: not null, State: "open" })
            .GroupBy(static tunnel => tunnel.Cluster!, static tunnel => tunnel.AgentId)
            .Select(static agents => new ServingCluster(agents.Key, agents.Distinct().Count()))
            .OrderBy(static cluster => cluster.Name, StringComparer.Ordinal),
    ];
}
