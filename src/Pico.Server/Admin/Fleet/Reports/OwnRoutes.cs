using Pico.Core;
using Pico.Model;
using Pico.Server.Admin.Events;
using Pico.Server.Cluster.Routes;
using Pico.Server.Upstreams;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>Finds the routes of this server through which one site harms others. <paramref name="publisher"/> is null without a cluster.</summary>
internal sealed class OwnRoutes(RouteTable routes, RoutePublisher? publisher = null)
{
    private const int MaxConflicts = 100;
    private const int MaxConflictsPerEndpoint = 3;

    /// <inheritdoc cref="RoutePublisher.Report"/>
    public UnannouncedRoutes? FindUnannounced() => publisher?.Report();

    /// <summary>The access rules of this server's agents that other sites' agents of the same endpoint do not have.</summary>
    public IReadOnlyList<AccessConflict> FindAccessConflicts() =>
        [.. routes.Endpoints.Where(HasDifferentRules).SelectMany(FindAccessConflicts).Take(MaxConflicts)];

    private static bool HasDifferentRules(EndpointUpstreams endpoint)
    {
        var upstreams = endpoint.Policy.Access.Restricts ? endpoint.Upstreams : [];
        foreach (var upstream in upstreams)
        {
            if (upstream.Policy.Access != upstreams[0].Policy.Access)
                return true;
        }

        return false;
    }

    // Another server's route has the rules of the endpoint's resources too, so all are compared with those applied.
    private IEnumerable<AccessConflict> FindAccessConflicts(EndpointUpstreams endpoint)
    {
        var upstreams = endpoint.Upstreams.ToArray();
        var rules = upstreams.Select(upstream => routes.Policies.Merge([upstream]).Access).ToList();
        var distinct = rules.Distinct().ToList();
        // The owner's own agents differ during each rollout of a new rule.
        var owner = routes.SiteOf(endpoint.EndpointId);
        return upstreams.Where((_, i) => distinct.Exists(other => other.And(rules[i]) != other))
            .OfType<LocalUpstream>()
            .Where(upstream => upstream is { Record: { } tunnel, Policy.Access.Restricts: true } && tunnel.Site != owner)
            .DistinctBy(static upstream => upstream.Record!.Site)
            .Take(MaxConflictsPerEndpoint)
            .Select(static upstream => new AccessConflict(
                upstream.EndpointId, upstream.Record!.Site, PrintableText.Of(upstream.AgentName), EventLog.Cut($"{upstream.Policy.Access}")));
    }
}
