using System.Globalization;
using Pico.Core;

namespace Pico.Model;

/// <summary>Most sites have fallen silent at the same time, so the fault is in what they share: the load balancer, or the network in front of it.</summary>
/// <remarks>
/// This is judged from all servers' reports, and by sites. One server cannot tell a failed balancer from the loss of one site that has many agents.
/// It ends no tunnel, and changes no site's state.
/// </remarks>
public sealed class BalancerOutage
{
    /// <summary>An idle agent probes every 5 s. The rest is the time in which it resumes a tunnel that a stopping server has relayed.</summary>
    public static readonly TimeSpan SilentAfter = TimeSpan.FromSeconds(9);

    /// <summary>Fewer sites may fail together by chance.</summary>
    private const int MinSites = 3;

    /// <summary>Losses with no longer gap between them have one cause. This covers the probes' interval, and the difference of the servers' clocks.</summary>
    private static readonly TimeSpan MaxGap = TimeSpan.FromSeconds(15);

    private readonly HashSet<SiteId> _sites;
    private readonly HashSet<string> _endpoints;
    private readonly DateTimeOffset _lastLoss;

    private BalancerOutage(List<Absence> losses, IEnumerable<SilentSite> silent)
    {
        Since = losses[0].Since;
        _lastLoss = losses[^1].Since;
        _sites = [.. losses.Select(static loss => loss.Site)];
        _endpoints = [.. silent.Where(each => _sites.Contains(each.Site)).SelectMany(static each => each.Endpoints)];
    }

    /// <summary>When the first of its sites was last heard.</summary>
    public DateTimeOffset Since { get; }

    /// <summary>How many sites are cut off.</summary>
    public int Count => _sites.Count;

    /// <summary>True if a customer or workload cluster is cut off, and not only other agents.</summary>
    public bool HasCustomerOrCluster => _sites.Any(static site => site.Kind != SiteId.Agent);

    /// <summary>Returns the outage that explains the current losses; null if there is none.</summary>
    /// <param name="fleet">The servers' reports.</param>
    /// <param name="departures">The last agent of each site that has no responsive tunnel.</param>
    public static BalancerOutage? Find(FleetSnapshot fleet, IEnumerable<(SiteId Site, Departure Departure)> departures)
    {
        var silent = fleet.Reports.SelectMany(static report => report.Contact?.Silent ?? []).ToList();
        var absences = departures.Select(static each => Absence.Of(each.Site, each.Departure))
            .Concat(silent.Select(static each => new Absence(each.Site, each.Since, IsLoss: true)))
            .ToList();
        if (absences.Count(static absence => absence.IsLoss) < MinSites)
            return null;

        var heard = fleet.Reports.SelectMany(ListHeard).ToHashSet();
        var latest = absences.Where(absence => !heard.Contains(absence.Site))
            .OrderByDescending(static absence => absence.Since)
            .DistinctBy(static absence => absence.Site)
            .Reverse()
            .ToList();

        // Other agents are often pods beside the servers, which need no balancer. So they count only where there are too few sites to judge by.
        var countsAgents = heard.Count + latest.Count(static absence => absence.Site.Kind != SiteId.Agent) < MinSites;
        if (countsAgents && fleet.Reports.Any(static report => report.Contact is null))
            return null;
        var heardCount = heard.Count + (countsAgents ? fleet.Reports.Sum(static report => report.Contact!.OtherAgents) : 0);
        bool Counts(Absence absence) => countsAgents || absence.Site.Kind != SiteId.Agent;

        // A site that left later was still connected then, so it speaks against an outage as one that is heard does.
        var later = latest.Where(Counts).Select(static absence => absence.Since).ToList();
        var spared = heardCount;
        var lastArrival = fleet.Reports.SelectMany(ListArrivals).Where(each => heard.Contains(each.Site)).Max(static each => (DateTimeOffset?)each.At);
        foreach (var run in Enumerable.Reverse(SplitByTime(latest.Where(static absence => absence.IsLoss))))
        {
            // A site that has connected since then shows that the way is open again.
            if (lastArrival > run[^1].Since + MaxGap)
                return null;
            for (; later.Count > 0 && later[^1] > run[^1].Since + MaxGap; spared++)
                later.RemoveAt(later.Count - 1);
            var lost = run.Count(Counts);
            if (lost >= MinSites && lost > spared)
                return new(run, silent);
        }

        return null;
    }

    /// <summary>True if the site is cut off by this outage.</summary>
    public bool Includes(SiteId site) => _sites.Contains(site);

    /// <summary>True if the endpoint's agents are cut off by this outage. <paramref name="outage"/> is null while the servers keep their tunnels.</summary>
    public bool Includes(string endpointId, Outage? outage) => outage is null
        ? _endpoints.Contains(endpointId)
        : outage.LastSeen?.SilentSince is { } since && since >= Since - MaxGap && since <= _lastLoss + MaxGap;

    /// <summary>Says who is affected, and what to check.</summary>
    public string Explain()
    {
        var counts = _sites.CountBy(static site => site.Kind).ToDictionary();
        (string Kind, string Noun)[] kinds =
            [(SiteId.Cluster, "cluster"), (SiteId.Customer, "customer"), (SiteId.Agent, counts.Count > 1 ? "other agent" : "agent")];
        string[] parts = [.. kinds.Where(each => counts.ContainsKey(each.Kind)).Select(each => Counted(counts[each.Kind], each.Noun))];
        var who = parts.Length == 1 ? parts[0] : $"{string.Join(", ", parts[..^1])} and {parts[^1]}";
        return $"{who} stopped responding at the same time ({Timestamp.Format(Since)}). Check the agents' load balancer and the network in front of it.";
    }

    private static string Counted(int count, string noun) => string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");

    private static IEnumerable<SiteId> ListHeard(NodeReport report)
    {
        var customers = report.Customers.Where(static customer => customer.Agents.Any(static agent => !agent.IsUnresponsive))
            .Select(static customer => new SiteId(SiteId.Customer, customer.Name));
        var clusters = report.WorkloadAgents.Where(static cluster => cluster.Agents.Count > 0)
            .Select(static cluster => new SiteId(SiteId.Cluster, cluster.Name));
        return customers.Concat(clusters).Except((report.Contact?.Silent ?? []).Select(static silent => silent.Site));
    }

    private static IEnumerable<(SiteId Site, DateTimeOffset At)> ListArrivals(NodeReport report)
    {
        var customers = from customer in report.Customers
                        from agent in customer.Agents
                        select (new SiteId(SiteId.Customer, customer.Name), agent.ConnectedAt);
        var clusters = from cluster in report.WorkloadClusters
                       where cluster.ConnectedSince is not null
                       select (new SiteId(SiteId.Cluster, cluster.Setup.Name), cluster.ConnectedSince!.Value);
        return customers.Concat(clusters);
    }

    private static List<List<Absence>> SplitByTime(IEnumerable<Absence> ordered)
    {
        List<List<Absence>> runs = [];
        foreach (var loss in ordered)
        {
            if (runs.Count == 0 || loss.Since - runs[^1][^1].Since > MaxGap)
                runs.Add([]);
            runs[^1].Add(loss);
        }

        return runs;
    }

    // IsLoss is false if the agent closed its tunnel, or a server did.
    private sealed record Absence(SiteId Site, DateTimeOffset Since, bool IsLoss)
    {
        public static Absence Of(SiteId site, Departure departure) => new(site, departure.SilentSince ?? departure.At, departure.SilentSince is not null);
    }
}
