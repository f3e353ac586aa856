using System.Text.Json;
using Pico.Model;
using Pico.Server.Admin.Status;
using Pico.Server.Limits.Sites;

namespace Pico.Server.Admin.Fleet.Reports;

/// <summary>
/// Makes a report fit what other servers accept, because they would otherwise get none of it. One report uses an instance.
/// The least important lists are shortened first, and within a list the site with most bytes loses its entries first.
/// </summary>
/// <param name="excess">By how many bytes the report is too large.</param>
/// <param name="siteOf">Gives an endpoint's site.</param>
internal sealed class ReportTrimmer(long excess, Func<string, SiteId> siteOf)
{
    private long _excess = excess;

    /// <summary>Writes <paramref name="report"/> as JSON of at most <paramref name="maxBytes"/>.</summary>
    public static byte[] Write(NodeReport report, int maxBytes, Func<string, SiteId> siteOf)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(report, StatusJson.Compact.NodeReport);
        if (json.Length <= maxBytes)
            return json;
        var trimmed = new ReportTrimmer(json.Length - maxBytes, siteOf).Trim(report);
        return JsonSerializer.SerializeToUtf8Bytes(trimmed, StatusJson.Compact.NodeReport);
    }

    // An entry and its comma.
    private static long SizeOf<T>(T entry) => JsonSerializer.SerializeToUtf8Bytes(entry, typeof(T), StatusJson.Compact).Length + 1;

    // No site turns offline by what is left out: the routes say which endpoints are served, and connected clusters keep their entries.
    private NodeReport Trim(NodeReport report)
    {
        var outages = Trim([.. report.Outages.OrderBy(static outage => outage.Since)], outage => outage.IsExpected ? null : siteOf(outage.Id));
        return report with
        {
            Endpoints = Trim(report.Endpoints, endpoint => siteOf(endpoint.Id)),
            UnreachableServices = Trim(report.UnreachableServices, service => siteOf(service.EndpointId)),
            WorkloadAgents = Trim(report.WorkloadAgents, static agents => new(SiteId.Cluster, agents.Name)),
            Contact = report.Contact is { } contact ? contact with { Silent = Trim(contact.Silent, static silent => silent.Site) } : null,
            Outages = Trim(outages, outage => siteOf(outage.Id)),
            Traffic = Trim(report.Traffic, static traffic => new(SiteId.Customer, traffic.Name)),
            Customers = Trim(report.Customers, static customer => new(SiteId.Customer, customer.Name)),
            WorkloadClusters = Trim(report.WorkloadClusters, SiteUnlessConnected),
        };

        static SiteId? SiteUnlessConnected(WorkloadClusterReport cluster) => cluster.ConnectedSince is null ? new(SiteId.Cluster, cluster.Setup.Name) : null;
    }

    // An entry without a site stays.
    private IReadOnlyList<T> Trim<T>(IReadOnlyList<T> entries, Func<T, SiteId?> ownerOf)
    {
        if (_excess <= 0)
            return entries;
        var candidates = entries.Select((entry, index) => (Index: index, Site: ownerOf(entry), Size: SizeOf(entry)))
            .Where(static each => each.Site is not null);
        var dropped = new HashSet<int>();
        foreach (var (index, _, size) in SiteRule.InEvictionOrder(candidates, static each => each.Site!, static each => each.Size))
        {
            dropped.Add(index);
            // A list's last entry has no comma.
            _excess -= dropped.Count == entries.Count ? size - 1 : size;
            if (_excess <= 0)
                break;
        }

        return [.. entries.Where((_, index) => !dropped.Contains(index))];
    }
}
