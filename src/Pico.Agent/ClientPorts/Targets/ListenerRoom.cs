using System.Net.Sockets;
using Pico.Agent.Memory;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Agent.ClientPorts.Targets;

/// <summary>
/// Counts the listeners of <c>PORT=*</c> in the memory plan. They get only a part of the memory, and half of the file descriptors,
/// since an address is of no use without connections. One thread at a time.
/// </summary>
/// <param name="plan">How the memory is divided.</param>
/// <param name="streams">The heap budget that listeners share with connections.</param>
/// <param name="sockets">The budget that includes kernel memory; null without a memory limit.</param>
internal sealed class ListenerRoom(MemoryPlan plan, StreamRoom streams, SocketBudget? sockets)
{
    private int _count;

    /// <summary>Reserves memory for <paramref name="listener"/>, and sizes its connections' buffers. Throws <see cref="PortRefusalException"/>.</summary>
    public StreamRoom.Place Take(Socket listener)
    {
        var hasHalf = _count >= FileDescriptors.ForClients / 2;
        if (hasHalf || !FileDescriptors.MayKeep(listener, SocketPriority.Low))
            throw Refuse(hasHalf, $"{FileDescriptors.Limit} file descriptors", "ulimit -n");
        var hasShare = _count >= plan.Listeners;
        if (hasShare || streams.TryTake(MemoryPlan.ListenerBytes) is not { } place)
            throw Refuse(hasShare, $"{(plan.IsLimited ? plan.Limit : plan.Heap) >> 20} MiB of memory", "in a pod, set pico.dev/memory-limit");
        if (sockets is not null)
            SocketBudget.Prepare(listener);
        sockets?.Reserve(MemoryPlan.ListenerBytes + MemoryPlan.KernelListenerBytes);
        _count++;
        return place;
    }

    /// <summary>Releases the memory that <see cref="Take"/> reserved.</summary>
    public void Return(StreamRoom.Place place)
    {
        place.Dispose();
        sockets?.Reserve(-(MemoryPlan.ListenerBytes + MemoryPlan.KernelListenerBytes));
        _count--;
    }

    private PortRefusalException Refuse(bool isByAddresses, string limit, string setting)
    {
        var (cause, remedy) = isByAddresses
            ? ($"{_count} addresses", "Send a DELETE request for the targets")
            : ("its open connections", "Close the connections");
        return new($"with {cause}, this process is near its limit of {limit}. {remedy} that you no longer need, or raise the limit ({setting})", isLimit: true);
    }
}
