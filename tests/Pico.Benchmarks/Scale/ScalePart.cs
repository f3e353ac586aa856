using Pico.Benchmarks.Scale.BusyDay;
using Pico.Benchmarks.Scale.Clusters;
using Pico.Benchmarks.Scale.Controller;
using Pico.Benchmarks.Scale.Fleet;
using Pico.Benchmarks.Scale.Neighbours;
using Pico.Benchmarks.Scale.Parts;
using Pico.Benchmarks.Scale.Quiet;
using Pico.Benchmarks.Scale.Reports;
using Pico.Benchmarks.Scale.Roll;
using Pico.Benchmarks.Scale.Sidecars;

namespace Pico.Benchmarks.Scale;

/// <summary>One of the scale benchmarks.</summary>
/// <param name="Name">As given to <c>--only</c>.</param>
/// <param name="RunAsync">Runs it.</param>
internal sealed record ScalePart(string Name, Func<ScaleContext, CancellationToken, Task<ScaleResult>> RunAsync)
{
    /// <summary>Every part, in the order in which they run.</summary>
    public static IReadOnlyList<ScalePart> All { get; } =
    [
        new("idle", IdlePart.RunAsync),
        new("quiet", QuietPart.RunAsync),
        new("sidecar", SidecarPart.RunAsync),
        new("storm", StormPart.RunAsync),
        new("websockets", WebSocketPart.RunAsync),
        new("endpoints", EndpointPart.RunAsync),
        new("growth", GrowthPart.RunAsync),
        new("routes", GrowthPart.RunWithEndpointsAsync),
        new("clusters", ClusterPart.RunAsync),
        new("items", ItemPart.RunAsync),
        new("controller", ControllerPart.RunAsync),
        new("gossip", GossipPart.RunAsync),
        new(ReturnPart.Name, ReturnPart.RunAsync) { Cases = [.. ReturnPart.CaseNames] },
        new(FleetPart.Name, FleetPart.RunAsync) { Cases = [.. FleetPart.CaseNames] },
        new(NeighbourPart.Name, NeighbourPart.RunAsync) { Cases = [.. NeighbourPart.CaseNames] },
        new(BusyDayPart.Name, BusyDayPart.RunAsync) { Cases = [.. BusyDayPart.CaseNames] },
        new(RollPart.Name, RollPart.RunAsync),
    ];

    /// <summary>Further names for <c>--only</c>, each of which runs a piece of the part.</summary>
    public IReadOnlyList<string> Cases { get; init; } = [];
}
