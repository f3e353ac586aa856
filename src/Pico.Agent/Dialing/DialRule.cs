using Pico.Core.Customers;
using Pico.Tunnel;

namespace Pico.Agent.Dialing;

/// <summary>The reason for dialling again.</summary>
internal enum Setback
{
    /// <summary>The dial has reached no node.</summary>
    NoNode,

    /// <summary>A node has refused a new tunnel, or the tunnel is lost.</summary>
    NoTunnel,

    /// <summary>A node answered, but did not accept the tunnel that streams or clients are waiting for.</summary>
    NotTaken,

    /// <summary>
    /// A resume reached a different server than the one that opened the tunnel, and that server does not know the tunnel.
    /// It may belong to a different cluster, and each attempt costs it a handshake.
    /// Also used when a session cannot switch to a new leg yet.
    /// </summary>
    NotKnown,

    /// <summary>The dial is not urgent, because no streams depend on it and the agent has a working tunnel.</summary>
    Spare,

    /// <summary>The tunnel works, but is not at its preferred server, or shares its node with another of the agent's tunnels.</summary>
    Misplaced,

    /// <summary>
    /// The tunnel shares its node with another of the agent's tunnels, and that node has just found its first peer, which could take the tunnel.
    /// All the node's agents learn this at once, so their dials must be spread out.
    /// </summary>
    NodeJoined,

    /// <summary>The token is rejected. It may be rotated, but hammering does not help.</summary>
    TokenRejected,

    /// <summary>
    /// A customer's secret is rejected. Its record can change at any time, and the agent cannot see that, so it retries sooner than for a token.
    /// </summary>
    SecretRejected,
}

/// <summary>
/// Computes the back-off before every dial of the agent and <c>forward</c>. It has no clock, lock or log.
/// An upper bound doubles with each consecutive setback, and jitter spreads a fleet's dials.
/// </summary>
/// <remarks>The agent cannot tell an active request from a node's idle keep-alive connection, so both cause quick retries.</remarks>
/// <param name="MinDelay">The configured initial bound.</param>
/// <param name="MaxDelay">The configured bound on the pauses after a failure. Rejections and searches for a better node wait longer.</param>
internal sealed record DialRule(TimeSpan MinDelay, TimeSpan MaxDelay)
{
    /// <summary>The rule with the options' defaults.</summary>
    public static readonly DialRule Default = new(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(5));

    /// <summary>The initial bound for quick retries.</summary>
    public static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Pauses stay short for this long, because most outages are restarts, and a node may keep a disconnected tunnel for only seconds.</summary>
    private static readonly TimeSpan Early = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan HastyPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ShortPause = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan FirstSearch = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SecretPause = TimeSpan.FromSeconds(13);
    private static readonly TimeSpan SlowPause = TimeSpan.FromMinutes(1);

    /// <summary>The setback if <paramref name="failure"/> is a node's rejection of <paramref name="credential"/>; else null.</summary>
    public static Setback? FindRejection(Exception failure, Credential? credential) =>
        failure is not TunnelException { IsRejection: true } ? null
        : CustomerSecret.HasPrefix(credential?.Token) ? Setback.SecretRejected
        : Setback.TokenRejected;

    /// <summary>The pause before the next dial.</summary>
    /// <param name="setback">The latest setback.</param>
    /// <param name="count">How many setbacks there were in a row, from 1.</param>
    /// <param name="elapsed">The time since the first of them.</param>
    /// <param name="isHurried">Streams or clients wait for the dial.</param>
    /// <param name="chance">A random number from 0 to 1.</param>
    public TimeSpan Pause(Setback setback, int count, TimeSpan elapsed, bool isHurried, double chance)
    {
        var hurried = elapsed < Early ? HastyPause : ShortPause;
        var calm = elapsed >= Early ? MaxDelay : MinDelay > ShortPause ? MinDelay : ShortPause;
        return setback switch
        {
            Setback.NoNode when !isHurried => Grow(MinDelay, Capped(calm)) * Share(0.5, 1),
            Setback.NoNode or Setback.NotTaken => Grow(FirstPause, Capped(hurried)) * Share(0.5, 1),
            Setback.NoTunnel => Grow(MinDelay, MaxDelay) * Share(0, 1),
            Setback.NotKnown => Grow(FirstPause, MaxDelay) * Share(0.5, 1),
            Setback.Spare => MaxDelay * Share(0.5, 1),
            Setback.Misplaced => Grow(FirstSearch, SlowPause) * Share(0.75, 1.25),
            Setback.NodeJoined => SlowPause * Share(0, 1),
            Setback.SecretRejected => SecretPause * Share(8.0 / 13, 1),
            _ => SlowPause * Share(0.5, 1),
        };

        TimeSpan Capped(TimeSpan bound) => bound < MaxDelay ? bound : MaxDelay;

        TimeSpan Grow(TimeSpan first, TimeSpan longest) =>
            TimeSpan.FromTicks((long)Math.Min(first.Ticks * Math.Pow(2, Math.Clamp(count - 1, 0, 30)), longest.Ticks));

        double Share(double least, double most) => least + ((most - least) * chance);
    }
}
