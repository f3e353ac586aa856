using System.Collections.Concurrent;
using Pico.Model;
using Pico.Server.Auth;
using Pico.Server.Upstreams;
using Pico.Tunnel;

namespace Pico.Server.Tunnels;

/// <summary>The agents' tunnels that end at this node.</summary>
internal sealed class AgentTunnels
{
    private readonly ConcurrentDictionary<TunnelRecord, byte> _tunnels = new();
    private readonly ConcurrentDictionary<string, TunnelRecord[]> _byAgent = new(StringComparer.Ordinal); // written under _ending
    private int _count;
    private long _opened;
    private readonly Lock _ending = new(); // a tunnel leaves and its bytes stay at one moment
    private TunnelTotals _ended; // under _ending

    /// <summary>A tunnel begins. Called after the change.</summary>
    public event Action<TunnelRecord>? Added;

    /// <summary>A tunnel is over. Called after the change.</summary>
    public event Action<TunnelRecord>? Removed;

    /// <summary>A tunnel has adopted a renewed credential. Called after the change, and before its next renewal or <see cref="Removed"/>.</summary>
    public event Action<TunnelRenewal>? Renewed;

    /// <summary>A tunnel's <see cref="TunnelRecord.RefusedRenewal"/> has changed.</summary>
    public event Action? RefusedRenewalChanged;

    /// <summary>How many there are.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>How many there ever were.</summary>
    public long Opened => Interlocked.Read(ref _opened);

    /// <summary>The tunnels at this moment.</summary>
    public IEnumerable<TunnelRecord> All
    {
        get
        {
            foreach (var (tunnel, _) in _tunnels)
                yield return tunnel;
        }
    }

    /// <summary>The totals of all tunnels, including closed ones. They never decrease.</summary>
    public TunnelTotals Totals
    {
        get
        {
            lock (_ending)
            {
                return All.Aggregate(_ended, static (sum, tunnel) => sum.With(tunnel.Connection));
            }
        }
    }

    /// <summary>The tunnels whose HELLO has <paramref name="agentId"/>, the newest first. An agent chooses its own ID.</summary>
    public IReadOnlyList<TunnelRecord> OfAgent(string agentId) => _byAgent.GetValueOrDefault(agentId, []);

    /// <summary>Adds a tunnel.</summary>
    public void Add(TunnelRecord tunnel)
    {
        tunnel.Number = Interlocked.Increment(ref _opened);
        if (_tunnels.TryAdd(tunnel, 0))
            Interlocked.Increment(ref _count);
        lock (_ending)
            _byAgent[tunnel.Connection.Remote.Id] = [tunnel, .. OfAgent(tunnel.Connection.Remote.Id)];
        Added?.Invoke(tunnel);
    }

    /// <summary>Raises <see cref="Renewed"/>.</summary>
    public void RaiseRenewed(TunnelRenewal renewal) => Renewed?.Invoke(renewal);

    /// <summary>Sets or clears a tunnel's refused renewal.</summary>
    public void SetRefusedRenewal(TunnelRecord tunnel, RefusedRenewal? refusal)
    {
        if (tunnel.RefusedRenewal == refusal)
            return;
        tunnel.RefusedRenewal = refusal;
        RefusedRenewalChanged?.Invoke();
    }

    /// <summary>Removes a tunnel that is over.</summary>
    public void Remove(TunnelRecord tunnel)
    {
        lock (_ending)
        {
            if (!_tunnels.TryRemove(tunnel, out _))
                return;

            Interlocked.Decrement(ref _count);
            _ended = _ended.With(tunnel.Connection);
            var agentId = tunnel.Connection.Remote.Id;
            if (OfAgent(agentId).Where(other => other != tunnel).ToArray() is [_, ..] others)
                _byAgent[agentId] = others;
            else
                _byAgent.TryRemove(agentId, out _);
        }

        Removed?.Invoke(tunnel);
    }
}

/// <summary>A change of a tunnel's credential.</summary>
/// <param name="Tunnel">The tunnel, which has the new credential.</param>
/// <param name="Former">Its previous credential.</param>
/// <param name="CertificateEnd">The expiry of the server certificate that the agent has seen with the new one, if it has reported any.</param>
/// <param name="CertificateStart">The start of that certificate's validity, if the agent has reported it.</param>
internal sealed record TunnelRenewal(TunnelRecord Tunnel, VerifiedToken Former, DateTimeOffset? CertificateEnd, DateTimeOffset? CertificateStart);

/// <summary>What tunnels did so far: payload bytes received and sent, and how often a stream waited for the agent's side to take what was sent before.</summary>
internal readonly record struct TunnelTotals(long Received, long Sent, long WindowWaits)
{
    /// <summary>The sum with one more tunnel.</summary>
    public TunnelTotals With(TunnelConnection tunnel)
    {
        var (received, sent) = tunnel.Bytes;
        return new TunnelTotals(Received + received, Sent + sent, WindowWaits + tunnel.WindowWaits);
    }
}
