using System.Net.Sockets;
using Pico.Agent.Forwarding;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// Counts the listeners of <c>PORT=*</c> in the memory plan. They get only a part of the memory, and half of the file descriptors,
/// since an address is of no use without connections. One thread at a time.
/// </summary>
/// <param name="plan">How the memory is divided.</param>
/// <param name="streams">The heap that they share with connections.</param>
/// <param name="sockets">The same, with the kernel's memory; null without a memory limit.</param>
internal sealed class ListenerRoom(MemoryPlan plan, StreamRoom streams, SocketBudget? sockets)
{
    private const string Remedy = "DELETE the targets that you no longer need, or";

    private int _count;

    /// <summary>Takes room for <paramref name="listener"/>, and sizes its connections' buffers. Throws <see cref="PortRefusalException"/>.</summary>
    public StreamRoom.Place Take(Socket listener)
    {
        if (_count >= FileDescriptors.ForClients / 2 || !FileDescriptors.MayKeep(listener, SocketPriority.Low))
            throw Refuse($"{FileDescriptors.Limit} file descriptors. {Remedy} raise it (ulimit -n)");
        if (_count >= plan.Listeners || streams.TryTake(MemoryPlan.ListenerBytes) is not { } place)
            throw Refuse($"{(plan.IsLimited ? plan.Limit : plan.Heap) >> 20} MiB of memory. {Remedy} raise it (in a pod, with pico.dev/memory-limit)");
        if (sockets is not null)
            SocketBudget.Prepare(listener);
        sockets?.Reserve(MemoryPlan.ListenerBytes + MemoryPlan.KernelListenerBytes);
        _count++;
        return place;
    }

    /// <summary>Gives back what <see cref="Take"/> has taken.</summary>
    public void Return(StreamRoom.Place place)
    {
        place.Dispose();
        sockets?.Reserve(-(MemoryPlan.ListenerBytes + MemoryPlan.KernelListenerBytes));
        _count--;
    }

    private PortRefusalException Refuse(string limit) => new($"with {_count} addresses, this process is near its limit of {limit}", isLimit: true);
}
