using Pico.Server.Upstreams;
using Pico.Tunnel;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Resuming;
using Pico.Tunnel.Streams;

namespace Pico.Server.Tunnels;

/// <summary>The options of a server's tunnels with agents and forwarders, and the memory that these share. Peer links have their own.</summary>
internal sealed class ServerTunnelOptions
{
    private const long MiB = 1024 * 1024;

    /// <summary>Sizes the shared budgets by the process's heap.</summary>
    public ServerTunnelOptions(ResumeTable table, TimeProvider time)
    {
        OfForwarders = TunnelOptions.Default with { WindowPool = WindowPool };
        OfAgents = OfForwarders with
        {
            MaxRegistrations = int.MaxValue, // the server enforces upstream.max-endpoints-per-tunnel when it handles REGISTER
            SilentAfter = Upstream.SilentAfter,
            Timers = SharedTicks.For(time),
            ResumeTable = table,
            ReplayBudget = new ReplayBudget(Math.Clamp(MemoryReserve.Limit / 8, 16 * MiB, 256 * MiB)),
        };
    }

    /// <summary>Bounds all receive windows together. Streams are admitted while they are idle, and may all stall at once later.</summary>
    public ReceiveBudget WindowPool { get; } = new(MemoryReserve.Limit / 4);

    /// <summary>For the tunnels of <c>forward</c>.</summary>
    public TunnelOptions OfForwarders { get; }

    /// <summary>For agents' tunnels.</summary>
    public TunnelOptions OfAgents { get; }
}
