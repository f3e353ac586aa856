using Pico.Agent.Memory;
using Pico.Agent.Sockets;
using Pico.Tunnel;
using Pico.Tunnel.Resuming;
using Pico.Tunnel.Streams;

namespace Pico.Agent.Dialing;

/// <summary>What holds for the tunnels of one agent, or of one <c>pico forward</c>.</summary>
internal static class DialedTunnels
{
    /// <summary>Each grant is a packet, and so is its acknowledgement. Under a low limit, smaller grants would be much of the traffic.</summary>
    private const int LeastGrant = 2048;

    /// <summary>Options with new budgets. Agents that share a process must not share these: each would pay for the streams of the others.</summary>
    /// <param name="agent">Null for <c>forward</c>.</param>
    public static TunnelOptions CreateOptions(AgentOptions? agent = null)
    {
        var memory = agent?.Memory ?? MemoryPlan.OfProcess;
        var options = new TunnelOptions
        {
            // Whoever dials has few tunnels, so each may wait with its buffer at hand.
            KeepsReceiveBuffer = true,
            // Idle streams keep this much, and one that is busy soon has more.
            InitialWindow = 64 * 1024,
            // Services are often slower than what clients send: with 256 KiB uploads cost half as much CPU again.
            ModestWindow = 1024 * 1024,
            SharedBudget = new ReceiveBudget(memory.Windows),
            ReplayBudget = new ReplayBudget(memory.Replay),
            HasMemoryLimit = memory.IsLimited,
        };
        // An agent's tunnel is watched because it resumes.
        if (agent is null)
            return options with { SilentAfter = TunnelOptions.DialAfter, ProbesOnDemand = true };
        // A stream's first window crosses the line before anything can pace it.
        return agent.MaxBandwidth is > 0 and var limit
            ? options with { InitialWindow = options.MinWindow, PacedGrant = Math.Max(FairPace<PacedFlow>.PieceAt(limit), LeastGrant) }
            : options;
    }
}
