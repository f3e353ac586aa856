using Pico.Model;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.WorkloadClusters;
using Pico.Server.Node;

namespace Pico.Server.Admin.Fleet;

/// <summary>Copies the other nodes' history of lost agents at startup, so that each outage's start and reason survive a rolling restart.</summary>
internal sealed class Inheritance(
    PeerReports peers, Expectations expectations, AgentHistory history, DeletedClusters deleted, NodeLifecycle lifecycle, OwnWorkloadClusters clusters,
    TimeProvider time)
{
    private const int MaxAttempts = 10;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Queries the other nodes once this node knows the routes. Does nothing if no endpoint or workload cluster is expected.</summary>
    public async Task RunAsync()
    {
        await lifecycle.TakesClients.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        clusters.RecordStart();
        if (expectations.Refresh().Count == 0 && !clusters.Exist)
            return;

        // Retry, because a peer refuses the link until gossip has brought it this node's certificate.
        for (var attempt = 1; !await AdoptAsync() && attempt < MaxAttempts && !lifecycle.IsDraining; attempt++)
            await Task.Delay(RetryDelay, time);
    }

    /// <summary>Copies the peer nodes' outages and agent departures. Returns true if every node answered.</summary>
    private async Task<bool> AdoptAsync()
    {
        var survey = await peers.ReportsAsync(CancellationToken.None);
        var fleet = FleetSnapshot.Merge(survey.Answers); // only the node that held a tunnel knows its cluster
        foreach (var report in survey.Answers)
        {
            foreach (var outage in report.Outages.Where(static outage => outage.WasServed))
                deleted.AdoptUnlessRetired(outage, fleet.OutageOf(outage.Id)?.LastSeen?.Cluster);
            history.Adopt(report);
        }

        clusters.Assess(survey); // remembers what the others know
        return survey.Unanswered.Count == 0;
    }
}
