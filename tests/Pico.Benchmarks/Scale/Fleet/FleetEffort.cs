using Pico.Benchmarks.Scale.Reports;
using Pico.TestSupport.Lines;

namespace Pico.Benchmarks.Scale.Fleet;

/// <summary>What a fleet has spent since this object was made.</summary>
internal sealed class FleetEffort(StandingFleet fleet)
{
    /// <summary>A fleet is at rest when nobody has dialled for so long.</summary>
    private static readonly TimeSpan Calm = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan LogDelay = TimeSpan.FromMilliseconds(100);

    private const int MaxCalmWaits = 20;

    private readonly long _start = fleet.Context.Time.GetTimestamp();
    private readonly (double Nodes, double Agents)? _idle = fleet.Context.Cores?.ReadIdleSeconds();
    private readonly int _dials = fleet.Balancer.Dials;
    private readonly double _agents = SumCpu(fleet.Agents.Select(agent => agent.Id));
    private int _handshakes = fleet.Balancer.Handshakes;
    private double _nodes = SumCpu(fleet.Nodes.Select(node => node.ProcessId));

    /// <summary>The connections that an agent has made to the balancer, on average.</summary>
    public double DialsPerAgent => (double)(fleet.Balancer.Dials - _dials) / fleet.Agents.Count;

    /// <summary>Ends all nodes as a crash does. Their next processes count with all of their CPU.</summary>
    public async Task KillNodesAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(fleet.Nodes.Select(node => node.KillAsync().AsTask()));
        // The kernel closes a killed node's port last, so the quickest dials still connect. Nobody shakes hands with them.
        await Task.Delay(LogDelay, fleet.Context.Time, cancellationToken);
        (_handshakes, _nodes) = (fleet.Balancer.Handshakes, 0);
    }

    /// <summary>How busy the cores of each side have been, which shows who waited for whom. It is empty if they share their cores.</summary>
    public ScaleFigure[] ReadCores(string what)
    {
        if (_idle is not { } before)
            return [];
        var use = fleet.Context.Cores!.DescribeUse(before, fleet.Context.Time.GetElapsedTime(_start));
        return [new($"{what}: CPU utilization (servers, agents)", use) { IsPublished = true }];
    }

    /// <summary>The CPU of the nodes and of an agent so far.</summary>
    /// <param name="what">The case.</param>
    /// <param name="maxNodeShare">The share of the baseline's CPU that the nodes may use.</param>
    public ScaleFigure[] ReadCpu(string what, double? maxNodeShare = null)
    {
        var nodes = SumCpu(fleet.Nodes.Select(node => node.ProcessId)) - _nodes;
        var agent = (SumCpu(fleet.Agents.Select(one => one.Id)) - _agents) / fleet.Agents.Count;
        return
        [
            new($"{what}: CPU of {(fleet.Nodes.Count == 1 ? "the server" : "all nodes")}", $"{nodes:N2} s") { Number = nodes, MaxShare = maxNodeShare },
            new($"{what}: CPU of an agent", $"{agent * 1000:N0} ms"),
        ];
    }

    /// <summary>Waits until the dials have ended, and counts them.</summary>
    /// <param name="what">The case.</param>
    /// <param name="maxHandshakes">The goal for each tunnel.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async Task<ScaleFigure[]> CountAsync(string what, double? maxHandshakes, CancellationToken cancellationToken)
    {
        for (var (waits, seen) = (0, -1); waits < MaxCalmWaits && seen != fleet.Balancer.Dials; waits++)
        {
            seen = fleet.Balancer.Dials;
            await Task.Delay(Calm, fleet.Context.Time, cancellationToken);
        }

        var (name, each) = ($"{what}: handshakes for each tunnel", (double)(fleet.Balancer.Handshakes - _handshakes) / fleet.Tunnels);
        return
        [
            maxHandshakes is { } most ? ScaleFigure.AtMost(name, each, most, null, "0.00", "") : new(name, $"{each:0.00}"),
            new($"{what}: dials of an agent", $"{DialsPerAgent:0.0}"),
        ];
    }

    private static double SumCpu(IEnumerable<int> processes) => processes.Sum(id => Libc.ReadCpu(id).TotalSeconds);
}
