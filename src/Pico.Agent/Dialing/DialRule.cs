using Pico.Options.Customers;
using Pico.Tunnel;

namespace Pico.Agent.Dialing;

/// <summary>Why somebody has to dial again.</summary>
internal enum Setback
{
    /// <summary>The dial has reached no node.</summary>
    NoNode,

    /// <summary>A node has refused a new tunnel, or the tunnel is lost.</summary>
    NoTunnel,

    /// <summary>A node has answered, but has not taken the tunnel that streams or clients wait for.</summary>
    NotTaken,

    /// <summary>
    /// Another server does not know the tunnel. It may belong to another cluster, and each try costs it a handshake. Or a session cannot move yet.
    /// </summary>
    NotKnown,

    /// <summary>Nobody needs the dial soon: another tunnel serves, and there is nothing to save.</summary>
    Spare,

    /// <summary>The tunnel works, but is not at its home, or shares its node with another.</summary>
    Misplaced,

    /// <summary>The node of a duplicate tunnel has met another. All of its agents hear of that at once.</summary>
    NodeJoined,

    /// <summary>The token is rejected. It may be rotated, but hammering does not help.</summary>
    TokenRejected,

    /// <summary>A customer's secret is rejected. Its record can change at any time, and the agent cannot see that.</summary>
    SecretRejected,
}

/// <summary>
/// The one rule for the pause before a dial, of an agent's slots and resumes, and of <c>forward</c>. It has no clock, lock or log.
/// A bound doubles with each setback in a row. The pause is a random share of it, so that a fleet's dials spread.
/// </summary>
/// <remarks>The agent cannot tell a request from an HTTP connection that a node keeps for the next one, so such a connection makes it hurry too.</remarks>
/// <param name="MinDelay">The configured least bound.</param>
/// <param name="MaxDelay">The configured bound on the pauses after a failure. A rejected credential and a misplaced tunnel wait longer.</param>
internal sealed record DialRule(TimeSpan MinDelay, TimeSpan MaxDelay)
{
    /// <summary>The rule with the options' defaults.</summary>
    public static readonly DialRule Default = new(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(5));

    /// <summary>The first bound of whoever is in a hurry.</summary>
    public static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Most outages are a restart, and after a close a node may wait for only a few seconds. For so long, the pauses stay short.</summary>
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
    /// <param name="setback">What has happened last.</param>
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
