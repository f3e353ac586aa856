using Pico.Server.Limits.Memory;
using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Resuming;
using Pico.Tunnel.Streams;

namespace Pico.Server.Tunnels;

/// <summary>The options of a server's tunnels with agents and forwarders, and the memory that these share. Peer links have their own.</summary>
internal sealed class ServerTunnelOptions
{
    private const long MiB = 1024 * 1024;

    /// <summary>Sizes the shared budgets by the process's plan.</summary>
    public ServerTunnelOptions(ResumeTable table, TimeProvider time)
    {
        OfForwarders = TunnelOptions.Default with { WindowPool = WindowPool };
        OfAgents = OfForwarders with
        {
            MaxRegistrations = int.MaxValue, // the server enforces upstream.max-endpoints-per-tunnel when it handles REGISTER
            SilentAfter = Upstream.SilentAfter,
            Timers = SharedTicks.For(time),
            ResumeTable = table,
            ReplayBudget = new ReplayBudget(Replays),
        };
    }

    /// <summary>Bounds all receive windows together. Streams are admitted while they are idle, and may all stall at once later.</summary>
    public ReceiveBudget WindowPool { get; } = new(MemoryPlan.OfProcess.Windows);

    /// <summary>The bytes that agents' tunnels may keep for a resume.</summary>
    public long Replays { get; } = Math.Min(MemoryPlan.OfProcess.Replays, 256 * MiB);

    /// <summary>For the tunnels of <c>forward</c>.</summary>
    public TunnelOptions OfForwarders { get; }

    /// <summary>For agents' tunnels.</summary>
    public TunnelOptions OfAgents { get; }
}
