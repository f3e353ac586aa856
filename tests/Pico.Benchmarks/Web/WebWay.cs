using Pico.Benchmarks.Distance;
using Pico.Benchmarks.Targets;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Web;

/// <summary>How a client reaches a distant pod.</summary>
/// <param name="Name">What the tables call it.</param>
/// <param name="Setup">Pico's set-up; null for direct connections with BBR.</param>
internal sealed record WebWay(string Name, PicoSetup? Setup)
{
    /// <summary>The ways in the manual.</summary>
    public const string Direct = "direct", OneReplica = "one replica", TwoReplicas = "two replicas";

    private static readonly LineShape Shape = new(RoundTripMilliseconds: 80, Megabits: 100);

    /// <summary>Every way. <paramref name="baseline"/> adds two with another build of Pico.</summary>
    public static WebWay[] CreateAll(PicoSetup setup, PicoExecutables? baseline)
    {
        WebWay[] ways = [new(Direct, null), new(OneReplica, setup), new(TwoReplicas, setup with { Replicas = 2 })];
        return baseline is null ? ways : [.. ways, .. ways[1..].Select(way => new WebWay($"baseline, {way.Name}", way.Setup! with { Programs = baseline }))];
    }

    /// <summary>Makes its line, and starts its processes.</summary>
    public Task<Route> StartAsync(TimeProvider time, CancellationToken cancellationToken) =>
        Setup is null ? Route.StartAsync(Shape, null, Line.Bbr, time, cancellationToken) : Route.StartAsync(Shape, Setup, time, cancellationToken);
}
