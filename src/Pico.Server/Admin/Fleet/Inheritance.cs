using Pico.Core.Tasks;
using Pico.Model;
using Pico.Server.Admin.Fleet.Reports;
using Pico.Server.Admin.WorkloadClusters;
using Pico.Server.Node;

namespace Pico.Server.Admin.Fleet;

/// <summary>
/// Copies the other nodes' history of lost agents at startup, so that each outage's start and reason survive a rolling restart.
/// Later it copies the departures of agents, so that those survive a crash of the node that held the tunnel.
/// </summary>
internal sealed class Inheritance(
    PeerReports peers, Expectations expectations, AgentHistory history, DeletedWorkloadClusters deleted, NodeLifecycle lifecycle, OwnWorkloadClusters clusters,
    TimeProvider time)
{
    private const int MaxAttempts = 10;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>A stopping agent withdraws its endpoints first, and usually closes its tunnels within this time.</summary>
    private static readonly TimeSpan TimeToClose = TimeSpan.FromSeconds(2);

    /// <summary>Runs from when this node knows the routes until it stops.</summary>
    public async Task RunAsync()
    {
        var stopped = lifecycle.Stopped;
        await lifecycle.TakesClients.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        clusters.RecordStart();
        var copying = ProcessLoop.RunAsync(
            "copying agents' departures", () => FollowAsync(() => history.EndpointLost, CopyAsync, time, stopped), time, stopped);
        await InheritAsync();
        await copying;

        Task CopyAsync() => RetryAsync(async () =>
        {
            var survey = await peers.ReportsAsync(stopped);
            foreach (var report in survey.Answers)
                history.Adopt(report);
            return survey.Unanswered.Count == 0;
        });
    }

    /// <summary>Calls <paramref name="copy"/> after a loss, at most once a minute. Reports are large, and a large fleet has losses all the time.</summary>
    internal static async Task FollowAsync(Func<Task> nextLoss, Func<Task> copy, TimeProvider time, CancellationToken stop)
    {
        var lost = nextLoss();
        while (true)
        {
            await lost.WaitAsync(stop);
            await Task.Delay(TimeToClose, time, stop);
            lost = nextLoss();
            await copy();
            await Task.Delay(TimeSpan.FromMinutes(1), time, stop);
        }
    }

    private async Task InheritAsync()
    {
        if (expectations.Refresh().Count == 0 && !clusters.Exist)
            return;

        await RetryAsync(AdoptAsync);
    }

    // A peer can be busy, and it refuses the link until gossip has brought it this node's certificate.
    private async Task RetryAsync(Func<Task<bool>> tryCopy)
    {
        for (var attempt = 1; !await tryCopy() && attempt < MaxAttempts && !lifecycle.IsDraining; attempt++)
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
