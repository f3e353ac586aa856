using Pico.Tunnel.Protocol;

namespace Pico.Agent.Tunnels;

/// <summary>The tunnel that a new one is to replace, while its node still serves it.</summary>
/// <param name="Node">Its node's ID.</param>
/// <param name="Server">The server at which it was opened.</param>
/// <param name="IsMoving">True if the node keeps running, and only wants the tunnel elsewhere; false if the node is draining.</param>
internal readonly record struct ReplacedTunnel(string Node, int Server, bool IsMoving);

/// <summary>
/// Chooses the server for the next tunnel of a slot (one of the agent's parallel tunnels), and the conditions in its HELLO.
/// Dials begin at the slot's home (preferred server), and each refusal advances to the next server.
/// The conditions relax as refusals add up. Has no clock, lock or log.
/// </summary>
/// <param name="homes">The preferred servers of all slots.</param>
/// <param name="home">This slot's preferred server.</param>
internal sealed class TunnelPlacement(TunnelHomes homes, int home)
{
    /// <summary>After this many <c>Duplicate</c> refusals, a second tunnel to the same node is accepted.</summary>
    private const int DuplicatesBeforeAcceptance = 3;

    /// <summary>After this many refusals by nodes that have too many tunnels themselves, a tunnel being rebalanced accepts any other node.</summary>
    private const int FullBeforeAcceptance = 5;

    /// <summary>After this many refusals, a draining node's whole cluster is presumed to be stopping, and other clusters are accepted.</summary>
    private const int RefusalsBeforeLeaving = 8;

    private readonly HashSet<int> _foreign = []; // servers that are not of the replaced tunnel's cluster
    private int _duplicates;
    private int _full;
    private int _refusals;
    private bool _wasMoved;

    public int Home => home;

    /// <summary>
    /// True if a tunnel at <paramref name="server"/> should return to its home (preferred server).
    /// A rebalanced tunnel should not, since its cluster would move it again.
    /// </summary>
    public bool IsAway(int server) => server != home && !_wasMoved;

    /// <summary>The servers for the next dial, in their order.</summary>
    public int[] ChooseServers(ReplacedTunnel? replaced) =>
        [.. homes.From(home, skipped: _refusals).Where(server => !StaysInCluster(replaced) || !_foreign.Contains(server))];

    /// <summary>Adds the next tunnel's placement conditions to <paramref name="hello"/>.</summary>
    public TunnelHello Ask(TunnelHello hello, ReplacedTunnel? replaced) => hello with
    {
        AcceptsDuplicate = replaced is not { IsMoving: true } && _duplicates >= DuplicatesBeforeAcceptance,
        IsMoving = replaced is { IsMoving: true } && _full < FullBeforeAcceptance,
        Replaces = StaysInCluster(replaced) ? replaced!.Value.Node : "",
    };

    /// <summary>Records a node's refusal. <paramref name="server"/> is null if unknown.</summary>
    public void RecordRefusal(TunnelError error, int? server, ReplacedTunnel? replaced)
    {
        _refusals++;
        _duplicates += error == TunnelError.Duplicate ? 1 : 0;
        _full += error == TunnelError.Rebalance ? 1 : 0;
        // The replaced tunnel's own server is never marked as belonging to another cluster, because a node that is still joining sends this error too.
        if (error == TunnelError.NodeUnreachable && server is { } other && other != replaced?.Server)
            _foreign.Add(other);
    }

    /// <summary>Records that a new tunnel has opened, and resets the refusal counts.</summary>
    public void RecordTunnel(ReplacedTunnel? replaced)
    {
        _wasMoved = replaced is { IsMoving: true } moved && !IsAway(moved.Server);
        (_duplicates, _full, _refusals) = (0, 0, 0);
        _foreign.Clear();
    }

    /// <summary>Records that the tunnel at <paramref name="server"/> was short-lived. The next dial starts at the following server.</summary>
    public void RecordBriefTunnel(int server) => _refusals = homes.From(home, skipped: 0).TakeWhile(other => other != server).Count() + 1;

    /// <summary>
    /// Returns the servers where a tunnel at <paramref name="server"/>, which shares its node with another of the agent's tunnels, may find its own node.
    /// A tunnel at its home (preferred server) never moves to another tunnel's home.
    /// </summary>
    public int[] ChooseServersForDuplicate(int server) =>
        server == home ? [home, .. homes.Spares] : [.. homes.From(server, skipped: 1).Where(other => other != home)];

    private bool StaysInCluster(ReplacedTunnel? replaced) =>
        homes.HasSeveral && replaced is { } tunnel && !IsAway(tunnel.Server) && (tunnel.IsMoving || _refusals < RefusalsBeforeLeaving);
}
