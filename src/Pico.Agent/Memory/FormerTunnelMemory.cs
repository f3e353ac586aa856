using Pico.Tunnel;
using Pico.Tunnel.Relaying;

namespace Pico.Agent.Memory;

/// <summary>Charges replaced tunnels to the agent's or forwarder's memory plan while they finish their streams. Thread-safe.</summary>
/// <param name="plan">How the memory is divided.</param>
/// <param name="streams">The heap that these tunnels share with connections.</param>
/// <param name="sockets">The budget that includes the kernel's memory; null without a memory limit.</param>
internal sealed class FormerTunnelMemory(MemoryPlan plan, StreamRoom streams, SocketBudget? sockets)
{
    private int _count;

    /// <summary>How many such tunnels the plan has memory for.</summary>
    public int Capacity => plan.FormerTunnels;

    /// <summary>How many such tunnels are open.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Counts <paramref name="tunnel"/>, and completes when it has ended. If the plan is full, new connections are refused meanwhile.</summary>
    public async Task CountAsync(TunnelConnection tunnel)
    {
        tunnel.StopKeepingReceiveBuffer();
        using var reserved = streams.Take(MemoryPlan.FormerTunnelBytes);
        sockets?.Reserve(MemoryPlan.FormerTunnelBytes);
        Interlocked.Increment(ref _count);
        await tunnel.Completion;
        Interlocked.Decrement(ref _count);
        sockets?.Reserve(-MemoryPlan.FormerTunnelBytes);
    }
}
