namespace Pico.Model;

/// <summary>The endpoints of one server that the others cannot reach, or not at every agent, because its gossip has no room for their routes.</summary>
/// <param name="Count">How many there are.</param>
/// <param name="Example">One of them.</param>
/// <param name="Largest">The site with most routes; null if there are neither customers nor workload clusters.</param>
public sealed record UnannouncedRoutes(int Count, string Example, SiteId? Largest)
{
    /// <summary>Names the limit, and the <paramref name="largest"/> site if there is one.</summary>
    public static string ExplainLimit(SiteId? largest) =>
        $"The server has reached its limit of routes.{(largest is null ? "" : $" Largest user: {largest.Describe()}.")}";
}

/// <summary>An agent's access rule holds for an endpoint that other sites' agents serve without it.</summary>
/// <param name="EndpointId">The endpoint.</param>
/// <param name="Site">The agent's site.</param>
/// <param name="Agent">The agent's name.</param>
/// <param name="Rule">Its rule.</param>
public sealed record AccessConflict(string EndpointId, SiteId Site, string Agent, string Rule);

/// <summary>Judges what the servers report of their routes.</summary>
public static class RouteFindings
{
    private const int MaxNamed = 3;

    /// <summary>One finding for each server that cannot announce routes, and for each endpoint whose sites disagree on access.</summary>
    public static IEnumerable<HealthFinding> Assess(FleetSnapshot fleet)
    {
        var unannounced = fleet.Reports.Where(static report => report.UnannouncedRoutes is not null).Select(Describe);
        var conflicts = fleet.Reports.SelectMany(static report => report.AccessConflicts).GroupBy(static conflict => conflict.EndpointId);
        return unannounced.Concat(conflicts.Select(Describe));
    }

    private static HealthFinding Describe(NodeReport report)
    {
        var (count, example, largest) = report.UnannouncedRoutes!;
        var effect = $"Endpoints that other servers cannot reach through it, or not at every agent: {count}, such as {example}.";
        return new(HealthCause.RoutesNotAnnounced, $"{UnannouncedRoutes.ExplainLimit(largest)} {effect}") { Name = report.Node };
    }

    private static HealthFinding Describe(IGrouping<string, AccessConflict> endpoint)
    {
        var sites = endpoint.DistinctBy(static conflict => conflict.Site).OrderBy(static conflict => conflict.Site.Name, StringComparer.Ordinal);
        var rules = sites.Take(MaxNamed).Select(static conflict => $"Agent {conflict.Agent}{Owner(conflict.Site)} sets access={conflict.Rule}.");
        var reason = $"{string.Join(' ', rules)} Other agents differ, and the strictest rule applies to all clients.";
        return new(HealthCause.AccessDiffers, reason) { Name = endpoint.Key };

        static string Owner(SiteId site) => site == SiteId.Others ? "" : $" of {site.Describe()}";
    }
}
