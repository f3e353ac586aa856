using Pico.Tunnel.Protocol;

namespace Pico.Agent.Tunnels;

/// <summary>The tunnel that a new one is to replace, while its node still serves it.</summary>
/// <param name="Node">Its node's ID.</param>
/// <param name="Server">The server at which it was opened.</param>
/// <param name="IsMoving">Its node goes on, and only wants it elsewhere. Otherwise the node drains.</param>
internal readonly record struct ReplacedTunnel(string Node, int Server, bool IsMoving);

/// <summary>
/// Where a slot opens its next tunnel, and what it accepts there. It begins at its home, and each refusal leads to the next server.
/// It asks for less as the refusals add up. Without clock, lock or log.
/// </summary>
/// <param name="homes">The homes of all slots.</param>
/// <param name="home">This slot's.</param>
internal sealed class TunnelPlacement(TunnelHomes homes, int home)
{
    /// <summary>So many refusals as a duplicate in a row, and a second tunnel to the same node is taken.</summary>
    private const int DuplicatesBeforeAcceptance = 3;

    /// <summary>A tunnel that moves is refused by nodes that have many themselves; so often in a row, and any other node will do.</summary>
    private const int FullBeforeAcceptance = 5;

    /// <summary>After so many refusals, the whole cluster of a draining node seems to stop, and another cluster will do.</summary>
    private const int RefusalsBeforeLeaving = 8;

    private readonly HashSet<int> _foreign = []; // servers that are not of the replaced tunnel's cluster
    private int _duplicates;
    private int _full;
    private int _refusals;
    private bool _wasMoved;

    /// <summary>The slot's home.</summary>
    public int Home => home;

    /// <summary>True unless a tunnel at <paramref name="server"/> may stay there. One that its cluster has moved may, or it would be moved again.</summary>
    public bool IsAway(int server) => server != home && !_wasMoved;

    /// <summary>The servers for the next dial, in their order.</summary>
    public int[] ChooseServers(ReplacedTunnel? replaced) =>
        [.. homes.From(home, skipped: _refusals).Where(server => !StaysInCluster(replaced) || !_foreign.Contains(server))];

    /// <summary>Adds to <paramref name="hello"/> what the next tunnel asks of its node.</summary>
    public TunnelHello Ask(TunnelHello hello, ReplacedTunnel? replaced) => hello with
    {
        AcceptsDuplicate = replaced is not { IsMoving: true } && _duplicates >= DuplicatesBeforeAcceptance,
        IsMoving = replaced is { IsMoving: true } && _full < FullBeforeAcceptance,
        Replaces = StaysInCluster(replaced) ? replaced!.Value.Node : "",
    };

    /// <summary>A node has refused the tunnel, at <paramref name="server"/> if that is known.</summary>
    public void RecordRefusal(TunnelError error, int? server, ReplacedTunnel? replaced)
    {
        _refusals++;
        _duplicates += error == TunnelError.Duplicate ? 1 : 0;
        _full += error == TunnelError.Rebalance ? 1 : 0;
        // A node that is still joining does not know the others of its own cluster either.
        if (error == TunnelError.NodeUnreachable && server is { } other && other != replaced?.Server)
            _foreign.Add(other);
    }

    /// <summary>The slot has a new tunnel, in place of <paramref name="replaced"/> if there is one.</summary>
    public void RecordTunnel(ReplacedTunnel? replaced)
    {
        _wasMoved = replaced is { IsMoving: true } moved && !IsAway(moved.Server);
        (_duplicates, _full, _refusals) = (0, 0, 0);
        _foreign.Clear();
    }

    /// <summary>The tunnel at <paramref name="server"/> has ended at once. The next dial begins behind that server.</summary>
    public void RecordBriefTunnel(int server) => _refusals = homes.From(home, skipped: 0).TakeWhile(other => other != server).Count() + 1;

    /// <summary>
    /// The servers at which a duplicate tunnel at <paramref name="server"/> may find a node of its own. It does not leave its home for another's.
    /// </summary>
    public int[] ChooseServersForDuplicate(int server) =>
        server == home ? [home, .. homes.Spares] : [.. homes.From(server, skipped: 1).Where(other => other != home)];

    private bool StaysInCluster(ReplacedTunnel? replaced) =>
        homes.HasSeveral && replaced is { } tunnel && !IsAway(tunnel.Server) && (tunnel.IsMoving || _refusals < RefusalsBeforeLeaving);
}
