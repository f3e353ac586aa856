using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;

namespace Pico.AspNetCore.Requests;

/// <summary>
/// Applies <see cref="RequirePicoAttribute"/> and <see cref="RefusePicoAttribute"/> during route matching, before authorization and the handler.
/// All rules must hold, so a route cannot allow requests that its group refuses. The matcher branches on the request's origin (<c>way</c>),
/// which is a Pico endpoint ID, <c>OwnPort</c> or <c>OtherEndpoint</c>. Dynamic routes are not known in advance, so they are checked per request.
/// </summary>
internal sealed class PicoMatcherPolicy : MatcherPolicy, INodeBuilderPolicy, IEndpointSelectorPolicy
{
    private const string OwnPort = "";
    private const string OtherEndpoint = "*";

    /// <summary>Runs before the HTTP method policy (-1000), whose 405 would reveal a hidden route.</summary>
    public override int Order => -2000;

    /// <inheritdoc/>
    bool INodeBuilderPolicy.AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) =>
        !ContainsDynamicEndpoints(endpoints) && endpoints.Any(route => !Permits(route, OwnPort) || !Permits(route, OtherEndpoint));

    /// <inheritdoc/>
    bool IEndpointSelectorPolicy.AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => ContainsDynamicEndpoints(endpoints);

    /// <inheritdoc/>
    public IReadOnlyList<PolicyNodeEdge> GetEdges(IReadOnlyList<Endpoint> endpoints)
    {
        var named = endpoints.SelectMany(route => route.Metadata.GetOrderedMetadata<RequirePicoAttribute>()).SelectMany(rule => rule.EndpointIds);
        var edges = named.Union([OwnPort, OtherEndpoint]).Select(way => new PolicyNodeEdge(way, [.. endpoints.Where(route => Permits(route, way))]));
        return [.. edges.Where(edge => edge.Endpoints.Count > 0)];
    }

    /// <inheritdoc/>
    public PolicyJumpTable BuildJumpTable(int exitDestination, IReadOnlyList<PolicyJumpTableEdge> edges) =>
        new JumpTable(edges.ToDictionary(edge => (string)edge.State, edge => edge.Destination), exitDestination);

    /// <inheritdoc/>
    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (var i = 0; i < candidates.Count; i++)
        {
            if (candidates.IsValidCandidate(i) && !Permits(candidates[i].Endpoint, WayOf(httpContext)))
                candidates.SetValidity(i, false);
        }

        return Task.CompletedTask;
    }

    private static string WayOf(HttpContext context) => context.Features.Get<IPicoFeature>()?.EndpointId ?? OwnPort;

    private static bool Permits(Endpoint route, string way)
    {
        var required = route.Metadata.GetOrderedMetadata<RequirePicoAttribute>();
        return way == OwnPort
            ? required.Count == 0
            : route.Metadata.GetMetadata<RefusePicoAttribute>() is null && required.All(rule => rule.EndpointIds.Count == 0 || rule.EndpointIds.Contains(way));
    }

    private sealed class JumpTable(Dictionary<string, int> destinations, int exit) : PolicyJumpTable
    {
        public override int GetDestination(HttpContext httpContext)
        {
            var way = WayOf(httpContext);
            return destinations.GetValueOrDefault(way, way == OwnPort ? exit : destinations.GetValueOrDefault(OtherEndpoint, exit));
        }
    }
}
