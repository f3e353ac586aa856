using Microsoft.Extensions.Logging;
using Pico.Agent.Memory;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;

namespace Pico.Agent.ClientPorts;

/// <summary>
/// Bounds the tunnels that a forwarder has replaced, and that stay for their open connections. Each new token can leave one.
/// <code>
///   1 Each tunnel counts in the memory plan.
///   2 When there are many, the oldest tunnels' sessions move to the newest tunnel, and empty tunnels close.
///   3 When memory or descriptors run short, the longest-idle tunnel is closed.
/// </code>
/// A token renewal alone moves no session, because changing tunnels restarts its idle time-out, and makes it depend on the new token too. Thread-safe.
/// </summary>
/// <param name="memory">Where the tunnels are counted.</param>
/// <param name="sessions">The forwarder's sessions.</param>
/// <param name="countFree">Tells how many further connections the memory and the file descriptors allow.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Gets the warning of step 3.</param>
internal sealed partial class FormerTunnels(FormerTunnelMemory memory, SessionKeeper sessions, Func<long> countFree, TimeProvider time, ILogger logger)
{
    /// <summary>
    /// How many replaced tunnels may keep their sessions. Each token renewal replaces a tunnel, so at the kubelet's rate this covers at least two days.
    /// </summary>
    private const int MaxUnmoved = 64;

    /// <summary>If fewer new connections than this still fit, resources count as short, and a replaced tunnel may be closed to free some.</summary>
    private const int LeastFree = 16;

    private readonly Lock _lock = new();
    private readonly List<Former> _tunnels = []; // guarded by _lock; the oldest is first
    private readonly RepeatedMessage _warning = new(time);

    /// <summary>Keeps <paramref name="tunnel"/> until it ends. The forwarder has a newer one by now.</summary>
    public void Add(TunnelConnection tunnel)
    {
        if (tunnel.StreamCount == 0)
            return; // a replaced tunnel without streams is already closing
        var former = new Former(tunnel, time.GetTimestamp());
        // Only a third of the replaced tunnels that fit in memory may keep their sessions.
        // So even with little memory, sessions move to the newest tunnel long before their old tunnel must be closed.
        var (unmoved, isShort) = (Math.Min(MaxUnmoved, memory.Capacity / 3), countFree() < LeastFree);
        HashSet<TunnelConnection> oldest;
        Former? idlest = null;
        lock (_lock)
        {
            _tunnels.ForEach(known => known.RecordTraffic(former.UsedAt));
            if (isShort || _tunnels.Count >= memory.Capacity)
                idlest = _tunnels.SkipLast(unmoved).MinBy(static known => known.UsedAt); // only tunnels whose sessions were already asked to leave them
            _tunnels.RemoveAll(known => known == idlest);
            _tunnels.Add(former);
            oldest = [.. _tunnels.SkipLast(unmoved).Select(static known => known.Tunnel)];
        }

        former.Tunnel.Own(KeepAsync(former), "keeping a tunnel with an old token"); // 1
        foreach (var session in sessions.All.Where(session => oldest.Contains(session.Tunnel)))
            session.Legs.OfferMove(isUrgent: isShort || oldest.Count > unmoved); // 2
        if (idlest is not null)
            Close(idlest.Tunnel); // 3
    }

    private async Task KeepAsync(Former former)
    {
        await memory.CountAsync(former.Tunnel);
        lock (_lock)
            _tunnels.Remove(former);
    }

    private void Close(TunnelConnection tunnel)
    {
        if (_warning.ShouldSay(""))
            LogClosed(memory.Count, tunnel.StreamCount);
        // TooManyTunnels does not end sessions, so those still on this tunnel can resume on the newest tunnel.
        tunnel.BeginClose(TunnelError.TooManyTunnels, "the forwarder has no memory left for tunnels that use old tokens");
    }

    [LoggerMessage(3670, LogLevel.Warning,
        "Running out of memory or file descriptors with {Tunnels} tunnels that still use old tokens. "
        + "Closing the one that has been idle longest, and its remaining connections ({Count}). "
        + "Set a maximum lifetime for pooled connections, or raise the limit. Logged at most once a minute.")]
    private partial void LogClosed(int tunnels, int count);

    /// <summary>A tunnel and its last known use. The byte counters are compared at each token renewal, so the data path needs no timestamps.</summary>
    private sealed class Former(TunnelConnection tunnel, long replacedAt)
    {
        private (long, long) _bytes = tunnel.Bytes;

        public TunnelConnection Tunnel { get; } = tunnel;

        public long UsedAt { get; private set; } = replacedAt;

        public void RecordTraffic(long now)
        {
            if (Tunnel.Bytes != _bytes)
                (_bytes, UsedAt) = (Tunnel.Bytes, now);
        }
    }
}
