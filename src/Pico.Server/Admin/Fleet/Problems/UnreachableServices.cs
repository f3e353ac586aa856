using Pico.Model;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Fleet.Problems;

/// <summary>
/// Finds the endpoints whose service no agent reaches. A failing client tries every upstream, so one without a failure has either
/// served a client or is new, as in a rollout. Agents that are stopping do not count.
/// </summary>
/// <param name="history">What this node knows of its own tunnels.</param>
/// <param name="peers">The other nodes' reports.</param>
internal sealed class UnreachableServices(AgentHistory history, IEnumerable<NodeReport> peers)
{
    /// <summary>Keeps a node's report well below the size limit of answers to peers.</summary>
    private const int MaxReported = 5000;

    private readonly ILookup<(string Node, string EndpointId), UnreachableService> _atPeers = peers
        .SelectMany(static report => report.UnreachableServices, static (report, service) => (report.Node, Service: service))
        .ToLookup(static each => (each.Node, each.Service.EndpointId), static each => each.Service);

    /// <summary>The services that fail through all of this node's own tunnels.</summary>
    public IReadOnlyList<UnreachableService> ListHere(RouteTable routes) =>
        [.. routes.Endpoints.Select(endpoint => Find(endpoint, onlyHere: true)).OfType<UnreachableService>().Take(MaxReported)];

    /// <summary>Returns null unless the service fails through every upstream. A node that gave no report may reach it.</summary>
    public UnreachableService? Find(EndpointUpstreams endpoint, bool onlyHere = false)
    {
        UnreachableService? merged = null;
        foreach (var upstream in endpoint.Upstreams)
        {
            if (!upstream.IsOpen || upstream.IsLeaving || (onlyHere && upstream is not LocalUpstream))
                continue;
            var failure = upstream is LocalUpstream local ? history.FindUnreachable(local) : _atPeers[(upstream.NodeId, endpoint.EndpointId)].FirstOrDefault();
            if (failure is null)
                return null;
            merged = failure.Merge(merged);
        }

        return merged;
    }
}
