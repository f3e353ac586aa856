using System.Collections.Concurrent;
using Pico.Model;
using Pico.Server.Auth;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams;

/// <summary>An agent's tunnel on this node and its registrations. <paramref name="withdraw"/> removes them from the route table permanently.</summary>
internal sealed class TunnelRecord(TunnelConnection connection, VerifiedToken token, long openedAt, Action withdraw, TokenShare? share = null)
{
    /// <summary>Which tunnel of this node it is, in the order in which they began; 0 until it is in the node's list of tunnels.</summary>
    public long Number { get; internal set; }

    /// <summary>The tunnel.</summary>
    public TunnelConnection Connection { get; } = connection;

    /// <summary>What the agent may do. A renewal replaces it with one of the same holder and rights, so read it once if you need its other parts.</summary>
    public VerifiedToken Token { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = token;

    /// <summary>The site that it counts for at shared limits.</summary>
    public SiteId Site { get; } = token.Site;

    /// <summary>True once it is to be closed, so that another site's tunnel has room.</summary>
    public bool IsDisplaced { get; set; }

    /// <summary>How much of it at once; null: no limit of the token's own.</summary>
    public TokenShare? Share { get; } = share;

    /// <summary>The timestamp (<see cref="TimeProvider.GetTimestamp"/>) of its handshake.</summary>
    public long OpenedAt { get; } = openedAt;

    /// <summary>The timestamp since which it has had its present connection.</summary>
    public long ConnectedSince { get; set; } = openedAt;

    /// <summary>The date and time of its handshake.</summary>
    public DateTimeOffset ConnectedAt { get; init; }

    /// <summary>The host name or address that its agent has dialled; empty if unknown. The agent can claim any.</summary>
    public string Host { get; init; } = "";

    /// <summary>The TLS server name that its agent has sent; null if there is none.</summary>
    public string? ServerName { get; init; }

    /// <summary>Why the next token of a workload cluster's agent is refused; null if none is.</summary>
    public RefusedRenewal? RefusedRenewal { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>False once the tunnel has closed, or the agent has left it and only open streams remain.</summary>
    public bool IsInUse => Connection.IsOpen;

    /// <summary>The timestamp at which the agent was asked to move it to another node; null if it was not.</summary>
    public long? AskedToMoveAt { get; set; }

    /// <summary>Its upstreams by the agent's numbers. Changed by the tunnel's reader only, and at its end.</summary>
    public ConcurrentDictionary<uint, LocalUpstream> Upstreams { get; } = new(concurrencyLevel: 1, capacity: 1);

    /// <summary>Sends its sessions to the agent's next tunnel.</summary>
    public LegMoves Moves { get; } = new();

    /// <summary>Tells the status when its agent has not answered for a long time.</summary>
    public LongSilence LongSilence { get; } = new();

    /// <summary>What logs and events call the reason of <paramref name="end"/>. The other parameters name the two sides.</summary>
    public static string NameReason(TunnelEnd? end, string peer = "the agent", string self = "the server") => end?.Error switch
    {
        TunnelError.None => $"closed by {peer}",
        null or TunnelError.Disposed => $"closed by {self}",
        var error => $"{error}",
    };

    /// <summary>Ends the tunnel and all its streams now, and tells the agent why.</summary>
    public void End(TunnelError reason, string message)
    {
        withdraw();
        Connection.BeginClose(reason, message);
    }

    /// <summary>
    /// Sends nothing new down the tunnel and closes it when its last stream has ended. Throws when <paramref name="patience"/> ends first.
    /// </summary>
    public async Task FinishAsync(TunnelError reason, string message, CancellationToken patience)
    {
        withdraw();
        await Connection.WhenIdleAsync(patience);
        await Connection.CloseAsync(reason, message);
    }
}
