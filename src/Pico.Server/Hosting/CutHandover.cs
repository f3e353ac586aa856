using Pico.Server.Cluster;
using Pico.Server.Cluster.Members;
using Pico.Server.Relays;
using Pico.Server.Relays.Outcomes;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Hosting;

/// <summary>Has another node count the TCP connections that this node cuts just before it exits, too late for any scrape or status query here.</summary>
internal sealed class CutHandover
{
    private readonly TcpOutcomes _outcomes;
    private readonly OpenConnections _open;
    private readonly ICluster _cluster;
    private readonly TimeProvider _time;
    private readonly CutNotices _notices;
    private volatile bool _isFinished;

    /// <summary>Starts collecting the cuts that this node's shutdown causes.</summary>
    public CutHandover(TcpOutcomes outcomes, OpenConnections open, ICluster cluster, TimeProvider time)
    {
        (_outcomes, _open, _cluster, _time) = (outcomes, open, cluster, time);
        _notices = new CutNotices(FindHeir, time);
        outcomes.Heir = TryNotify;
    }

    /// <summary>
    /// Reports the pending cuts and those that the exit will cause, waiting at most <paramref name="limit"/>. Call it before leaving the cluster.
    /// </summary>
    public async Task FinishAsync(TimeSpan limit)
    {
        if (_isFinished)
            return;
        // Connections through a link are counted by the node at its other end.
        foreach (var left in _open.All.Where(static connection => connection.PassesOnlyThisNode).CountBy(static connection => connection.EndpointId))
            _outcomes.RecordCuts(new(left.Key, CutCause.NodeStopped, left.Value));
        _isFinished = true;
        await _notices.SendAsync().WaitAsync(limit, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private bool TryNotify(CutNotice cuts)
    {
        if (_isFinished)
            return true; // FinishAsync counted these cuts in advance
        if (FindHeir() is null)
            return false;
        _notices.Add(cuts);
        return true;
    }

    // Picks the node that will count this node's cut connections: the youngest, which stays longest in a rolling update.
    private StreamOpener? FindHeir()
    {
        var staying = _cluster.Others.Select(static node => node.Peer).OfType<PeerNode>().Where(static peer => peer is { IsUsable: true, IsDraining: false });
        return staying.MaxBy(static peer => peer.Life.Start) is { } heir ? heir.Link.OpenAsync : null;
    }
}
