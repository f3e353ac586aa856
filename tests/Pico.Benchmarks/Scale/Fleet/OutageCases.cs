using Pico.Benchmarks.Scale.Processes;
using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>What happens to all agents at once: the balancer crashes, or all nodes do.</summary>
internal static class OutageCases
{
    /// <summary>The start of the names of the balancer's outages.</summary>
    public const string BalancerAway = "HAProxy is down for";

    private const int BusyAgents = 10;
    private const int RequestsPerSecond = 100;
    private const int PieceOfTransfer = 32 * 1024;
    private const int ShortOutage = 2, LongOutage = 20; // seconds

    /// <summary>After the short outage, the time and the failed requests may be this share of the baseline's.</summary>
    private const double MaxShare = 0.5;

    /// <summary>An agent replaces a tunnel that it has resumed through another node within this time.</summary>
    private static readonly TimeSpan LatestReplacement = TimeSpan.FromSeconds(30);

    /// <summary>HAProxy is killed and stays away for a while. No session may end.</summary>
    public static async Task<IReadOnlyList<ScaleFigure>> RunBalancerAsync(StandingFleet fleet, bool isHeld, CancellationToken cancellationToken)
    {
        int[] outages = fleet.Sizes.IsWhole || isHeld ? [ShortOutage, LongOutage] : [ShortOutage];
        var time = fleet.Context.Time;
        FleetSession[] idle = [.. fleet.PoolSessions, .. fleet.OtherSessions];
        List<ScaleFigure> figures = [];
        foreach (var seconds in outages)
        {
            var what = $"{BalancerAway} {seconds} s{Held(isHeld)}";
            fleet.Context.Say(what);
            var busy = await fleet.OpenAsync([.. Enumerable.Range(0, BusyAgents).Select(AgentsVerb.DatabaseId)], each: 1, cancellationToken);
            var ended = new EndedSessions(fleet, what, [.. idle, .. busy]);
            var over = new TaskCompletionSource();
            var transfers = Task.WhenAll(busy.Select(session => TransferAsync(session, over.Task, time, cancellationToken)));
            var effort = new FleetEffort(fleet);
            var requests = new EndpointLoad(fleet.Nodes[1], BusyAgents, RequestsPerSecond, time);
            double resumed;
            ScaleFigure[] cpu;
            await using (requests)
            {
                using var limit = Hold(fleet, isHeld);
                await Task.Delay(TimeSpan.FromSeconds(1), time, cancellationToken);
                await fleet.KillBalancerAsync();
                await Task.Delay(TimeSpan.FromSeconds(seconds), time, cancellationToken);
                var starting = fleet.StartBalancerAsync();
                var (start, recovery) = (time.GetTimestamp(), new FleetEffort(fleet));
                await starting;
                await fleet.WaitForAsync("pico_tunnels_resuming", waiting => waiting == 0, isLikely: () => !fleet.Log.SeemsResuming, cancellationToken);
                (resumed, cpu) = (time.GetElapsedTime(start).TotalSeconds, [.. recovery.ReadCores(what), .. effort.ReadCpu(what)]);
            }

            over.SetResult();
            await transfers;
            // Without this wait the count lacks the replacements, and the next outage strikes tunnels that are still relayed.
            if (fleet.Sizes.IsWhole)
                await Task.Delay(LatestReplacement, time, cancellationToken);
            var counts = await effort.CountAsync(what, maxHandshakes: null, cancellationToken);
            await FleetSession.CountEndedAsync([.. idle, .. busy], cancellationToken);
            figures.Add(ended.Report());
            Array.ForEach(busy, session => session.Dispose());
            double? share = seconds == ShortOutage ? MaxShare : null;
            figures.Add(new($"{what}: recovery time once HAProxy is back", $"{resumed:N1} s") { Number = resumed, MaxShare = share, IsPublished = true });
            var failed = $"{requests.Failed:N0} of {requests.Sent:N0}";
            figures.Add(new($"{what}: failed requests", failed) { Number = requests.Failed, MaxShare = share, IsPublished = true });
            figures.AddRange([.. cpu, .. counts]);
        }

        return figures;
    }

    /// <summary>All nodes are killed and started. Every agent has to come back by itself.</summary>
    public static async Task<IReadOnlyList<ScaleFigure>> RunCrashAsync(StandingFleet fleet, CancellationToken cancellationToken)
    {
        var time = fleet.Context.Time;
        List<ScaleFigure> figures = [];
        foreach (var isHeld in fleet.Sizes.IsWhole ? [false, true] : new[] { true })
        {
            var what = $"all servers killed{Held(isHeld)}";
            fleet.Context.Say(what);
            var effort = new FleetEffort(fleet);
            fleet.Log.Begin(what);
            await effort.KillNodesAsync(cancellationToken);
            fleet.CloseSessions();
            var start = time.GetTimestamp();
            var starting = Task.WhenAll(fleet.Nodes.Select(node => node.RestartAsync(cancellationToken)));
            using var limit = Hold(fleet, isHeld);
            await starting;
            var tunnels = await fleet.WaitForAsync("pico_tunnels", count => count >= fleet.Tunnels, isLikely: () => fleet.IsRegistered, cancellationToken);
            figures.Add(ScaleFigure.AtMost($"{what}: missing tunnels, of {fleet.Tunnels:N0}", Math.Max(0, fleet.Tunnels - tunnels), 0, null, "N0", ""));
            if (tunnels < fleet.Tunnels)
                continue;
            FleetSession[] sessions =
                [.. await fleet.OpenToEachAgentAsync(each: 1, cancellationToken), .. await fleet.OpenAsync([StandingFleet.Pool], each: 1, cancellationToken)];
            figures.Add(new($"{what}: time until all agents serve again", $"{time.GetElapsedTime(start).TotalSeconds:N0} s") { IsPublished = true });
            figures.AddRange([.. effort.ReadCpu(what), .. await effort.CountAsync(what, maxHandshakes: null, cancellationToken)]);
            Array.ForEach(sessions, session => session.Dispose());
        }

        return figures;
    }

    private static string Held(bool isHeld) => isHeld ? ", throttled server" : "";

    private static CpuLimit? Hold(StandingFleet fleet, bool isHeld) => isHeld ? new(fleet.Nodes[0].ProcessId, StandingFleet.HeldCores, fleet.Context.Time) : null;

    private static async Task TransferAsync(FleetSession session, Task over, TimeProvider time, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        while (!over.IsCompleted && !session.HasEnded)
        {
            deadline.CancelAfter(TimeSpan.FromMinutes(3));
            await session.CheckAsync(PieceOfTransfer, deadline.Token);
            await Task.Delay(TimeSpan.FromMilliseconds(200), time, cancellationToken);
        }
    }
}
