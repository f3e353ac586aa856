using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>
/// Idle sessions send at once, and nobody reads: first the large pool, then all others too. The bounds are those of docs/without-kubernetes.md.
/// </summary>
internal static class WakeCase
{
    private const int KiB = 1024;
    private const double MiB = 1024 * KiB;

    // Received data, data kept for resuming, and reads.
    private const double AgentMiB = 20 + 20 + 4;
    private const double AgentKiBPerStream = 32 + 4;
    private const double TunnelMiB = 64;
    private const double LinksMiB = 96; // an eighth of the heap
    private const double ResumingMiB = 32; // of one tunnel
    private const double NodeKiBPerStream = 32 + 64;

    // What each session sends at most. The kernel holds most of it, and has about 2 GiB for all sockets of the machine.
    private const int PoolBytes = 768 * KiB;
    private const int OtherBytes = 64 * KiB;

    private static readonly TimeSpan MaxFlood = TimeSpan.FromSeconds(30);

    public static async Task<IReadOnlyList<ScaleFigure>> RunAsync(StandingFleet fleet, CancellationToken cancellationToken)
    {
        int[] processes = [fleet.PoolAgent.Id, .. fleet.Nodes.Select(node => node.ProcessId)];
        var before = Array.ConvertAll(processes, id => ProcessUsage.Read(id).ResidentBytes);
        var grown = new double[processes.Length];
        var (pool, all) = (fleet.PoolSessions.Count, fleet.PoolSessions.Count + fleet.OtherSessions.Count);
        var ended = new EndedSessions(fleet, $"all {all:N0} connections burst", [.. fleet.PoolSessions, .. fleet.OtherSessions]);

        fleet.Context.Say("the large pool wakes");
        var waitsBefore = await ReadWaitsAsync();
        await FloodAsync(fleet.PoolSessions, PoolBytes);
        fleet.Context.Say($"streams had to wait for window {await ReadWaitsAsync() - waitsBefore:N0} times");
        var besidePool = grown[1..].Max();
        fleet.Context.Say("all other sessions wake");
        await FloodAsync(fleet.OtherSessions, OtherBytes);

        return
        [
            Growth($"{pool:N0} connections burst: agent memory growth", grown[0], AgentMiB + (pool * AgentKiBPerStream / KiB)),
            Growth($"{pool:N0} connections burst: largest server memory growth", besidePool,
                TunnelMiB + LinksMiB + ResumingMiB + (pool * NodeKiBPerStream / KiB)),
            // The bounds of hundreds of tunnels add up to more than the sessions send, so this is no goal.
            new($"all {all:N0} connections burst: largest server memory growth", $"{grown[1..].Max():N0} MiB") { IsPublished = true },
            ended.Report(),
        ];

        Task<double> ReadWaitsAsync() => fleet.WaitForAsync("pico_tunnel_window_waits_total", _ => true, cancellationToken);

        // Ends when no session has sent anything for two seconds.
        async Task FloodAsync(IReadOnlyList<FleetSession> sessions, int bytesEach)
        {
            var time = fleet.Context.Time;
            foreach (var session in sessions)
                _ = session.FloodAsync(bytesEach);
            var (start, sent) = (time.GetTimestamp(), 0L);
            for (var still = 0; still < 4 && time.GetElapsedTime(start) < MaxFlood;)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(500), time, cancellationToken);
                for (var i = 0; i < processes.Length; i++)
                    grown[i] = Math.Max(grown[i], (ProcessUsage.Read(processes[i]).ResidentBytes - before[i]) / MiB);
                var now = sessions.Sum(session => session.Flooded);
                (still, sent) = (now == sent ? still + 1 : 0, now);
            }

            fleet.Context.Say($"they have sent {sent / MiB:N0} MiB");
        }
    }

    private static ScaleFigure Growth(string what, double value, double bound) =>
        ScaleFigure.AtMost(what, value, bound, null, "N0", " MiB") with { IsPublished = true };
}
