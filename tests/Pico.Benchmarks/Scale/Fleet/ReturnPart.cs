using System.Net;
using Pico.Benchmarks.Scale.Reports;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>How agents without open connections return to nodes that were killed. Each case has a fleet of its own.</summary>
internal static class ReturnPart
{
    /// <summary>The part's name, which chooses all of its cases.</summary>
    public const string Name = "return";

    private const double MaxLoneHandshakes = 1.2, MaxLoneCpuShare = 0.6, MaxClusterHandshakes = 1.6, MaxDials = 15, MaxSecondsToReturn = 3;

    /// <summary>So few agents do not wait for each other's handshakes, so the times are those of their pauses.</summary>
    private const int FewAgents = 10;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>An agent counts a younger tunnel's end as a failed try, and so would pause longer.</summary>
    private static readonly TimeSpan Standing = 11 * Second;

    private static readonly (FleetCase Case, int Nodes, int? Agents)[] Cases =
    [
        (new("return-lone", (fleet, token) => RestartAsync(fleet, "a lone server", MaxLoneHandshakes, MaxLoneCpuShare, token), IsCompared: true), 1, null),
        (new("return-strangers", RestartBesideStrangersAsync, IsCompared: true), 1, null),
        (new("return-cluster", (fleet, token) => RestartAsync(fleet, "three nodes", MaxClusterHandshakes, null, token), IsCompared: true), 3, null),
        (new("return-dials", StayAwayAsync, IsCompared: true), 3, FewAgents),
    ];

    /// <summary>The names by which <c>--only</c> chooses single cases.</summary>
    public static IEnumerable<string> CaseNames => Cases.Select(one => one.Case.Name);

    public static async Task<ScaleResult> RunAsync(ScaleContext context, CancellationToken cancellationToken)
    {
        List<ScaleFigure> figures = [];
        foreach (var (one, nodes, agents) in Cases.Where(one => context.Chosen.Contains(Name) || context.Chosen.Contains(one.Case.Name)))
        {
            var sizes = new FleetSizes { Nodes = nodes, Agents = agents ?? context.Sizes.Returning, SessionsEach = 0, Pool = 0 };
            figures.AddRange(await FleetCase.RunAllAsync(context, sizes, [one], cancellationToken));
        }

        return new(
            $"{context.Sizes.Returning:N0} agents with two tunnels each, behind HAProxy; {FewAgents} where no node answers. The CPU is that until all serve."
                + $" {FleetCase.Note(context)}",
            figures);
    }

    private static async Task<IReadOnlyList<ScaleFigure>> RestartAsync(
        StandingFleet fleet, string who, double maxHandshakes, double? maxCpuShare, CancellationToken cancellationToken)
    {
        var what = $"{who} killed and started";
        var effort = await KillAsync(fleet, cancellationToken);
        var took = await ReturnAsync(fleet, cancellationToken);
        return
        [
            new($"{what}: until all serve", $"{took.TotalSeconds:N1} s"),
            .. effort.ReadCpu(what, maxCpuShare),
            .. await effort.CountAsync(what, maxHandshakes, cancellationToken),
        ];
    }

    // The strangers bypass HAProxy, which would count them as agents' dials and hide their addresses.
    private static async Task<IReadOnlyList<ScaleFigure>> RestartBesideStrangersAsync(StandingFleet fleet, CancellationToken cancellationToken)
    {
        var who = $"a lone server beside {SilentStrangers.Count:N0} strangers";
        await using var strangers = new SilentStrangers(new(IPAddress.Loopback, fleet.Nodes[0].Ports.Upstream), space: null, fleet.Context.Time);
        var figures = await RestartAsync(fleet, who, MaxLoneHandshakes, null, cancellationToken);
        return [.. figures, new($"{who}: their connections", $"{strangers.Connections:N0}")];
    }

    private static async Task<IReadOnlyList<ScaleFigure>> StayAwayAsync(StandingFleet fleet, CancellationToken cancellationToken)
    {
        var effort = await KillAsync(fleet, cancellationToken);
        await Task.Delay(10 * Second, fleet.Context.Time, cancellationToken);
        var dials = effort.DialsPerAgent;
        await ReturnAsync(fleet, cancellationToken);

        await KillAsync(fleet, cancellationToken);
        await Task.Delay(5 * Second, fleet.Context.Time, cancellationToken);
        await Task.WhenAll(fleet.Nodes.Select(node => node.RestartAsync(cancellationToken)));
        var took = await fleet.WaitUntilRegisteredAsync(cancellationToken);
        return
        [
            ScaleFigure.AtMost("no node answers for 10 s: dials of an agent", dials, MaxDials, null, "0.0", ""),
            ScaleFigure.AtMost("no node answers for 5 s: from their readiness until all serve", took.TotalSeconds, MaxSecondsToReturn, null, "0.0", " s"),
        ];
    }

    private static async Task<FleetEffort> KillAsync(StandingFleet fleet, CancellationToken cancellationToken)
    {
        await Task.Delay(Standing, fleet.Context.Time, cancellationToken);
        var effort = new FleetEffort(fleet);
        await effort.KillNodesAsync(cancellationToken);
        return effort;
    }

    /// <summary>Starts the nodes, and gives the time until all tunnels have registered.</summary>
    private static async Task<TimeSpan> ReturnAsync(StandingFleet fleet, CancellationToken cancellationToken)
    {
        var starting = Task.WhenAll(fleet.Nodes.Select(node => node.RestartAsync(cancellationToken)));
        var took = await fleet.WaitUntilRegisteredAsync(cancellationToken);
        await starting;
        return took;
    }
}
