using Pico.Agent.Dialing;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Tunnels;

/// <summary>What to do after a failed resume attempt.</summary>
internal enum ResumeVerdict
{
    /// <summary>Retry the resume. No node has answered, so a new tunnel would fare no better.</summary>
    TryAgain,

    /// <summary>A node answered, but did not resume the tunnel. Attempts continue, while a new tunnel takes new streams.</summary>
    Replace,

    /// <summary>A node says that there is nothing to resume.</summary>
    GiveUp,
}

/// <summary>
/// The retry policy for resuming a tunnel after one connection loss. It has no clock or log, and gives up only on a node's answer.
/// If a node reports that the tunnel's node is missing, the two may just be partitioned, so the agent first keeps trying for a while.
/// A closed or refused connection may come from a proxy, and so does not show how long the node keeps the tunnel.
/// But a node has crashed if its own address refuses connections, and a member of its cluster misses it too.
/// </summary>
/// <param name="random">Returns numbers from 0 to 1.</param>
internal sealed class ResumeTries(Func<double> random)
{
    /// <summary>
    /// Extra time to wait for the answer when the agent's HELLO sets <c>TunnelHello.CanWait</c>.
    /// That flag lets a node that is still joining its cluster delay its answer until it is ready.
    /// </summary>
    public static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(2);

    /// <summary>If HELLOs still go unanswered this long after the connection loss, the tunnel is replaced.</summary>
    private static readonly TimeSpan LongestUnanswered = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long attempts continue after a node reports that the tunnel's node is missing.
    /// This gives a load balancer about twenty chances to pick the tunnel's node.
    /// </summary>
    private static readonly TimeSpan SearchFor = TimeSpan.FromSeconds(8);

    /// <summary>How long attempts continue after a node reports that it reaches no peer (<c>NodeIsolated</c>), if no node with peers answers.</summary>
    private static readonly TimeSpan DoubtLoneNodeFor = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The initial time-out for the answer to HELLO. It exceeds the 2 s within which a relaying node reports that it cannot forward the HELLO.
    /// </summary>
    private static readonly TimeSpan FirstHelloTimeout = TimeSpan.FromSeconds(2.5);

    /// <summary>Caps the outage duration that <c>ReplaceAfter</c> uses.</summary>
    private static readonly TimeSpan LongBreak = TimeSpan.FromSeconds(5);

    private int _failures;
    private int _unanswered;
    private bool _isUnknown;
    private TimeSpan? _missingSince; // time of the first NodeMissing
    private TimeSpan? _isolatedSince; // time of the first NodeIsolated
    private TimeSpan _reportedAt; // time of the latest NodeMissing or NodeIsolated

    /// <summary>How many addresses the next dial skips. Every second dial starts at the tunnel's own address, which most likely leads to its node.</summary>
    public int Skipped => _failures % 2 == 0 ? 0 : (_failures / 2) + 1;

    public int Failures => _failures;

    /// <summary>True if the tunnel's own address has refused the latest connection to it.</summary>
    public bool IsHomeRefused { get; set; }

    /// <summary>
    /// Returns how long a resumed tunnel that a second node relays takes new streams before it is replaced: two to six times its outage (capped).
    /// After an outage, the handshakes for replacements would otherwise delay the tunnels that still wait to resume.
    /// </summary>
    public TimeSpan ReplaceAfter(TimeSpan elapsed) => (elapsed < LongBreak ? elapsed : LongBreak) * (2 + (4 * random()));

    /// <summary>How long to wait for the answer to HELLO. A node that was slow to answer the dial, or the last HELLO, gets longer.</summary>
    public TimeSpan HelloTimeout(TimeSpan dialTime) => (FirstHelloTimeout * (1 << Math.Min(_unanswered, 2))) + dialTime;

    /// <summary>Decides what follows a failed attempt.</summary>
    /// <param name="error">How it failed.</param>
    /// <param name="isAtOwnServer">Whether its HELLO went to the server where the tunnel's node last answered directly; null if the dial failed.</param>
    /// <param name="elapsed">The time since the connection loss.</param>
    /// <param name="isWorthSaving">True if the tunnel has streams or undelivered data.</param>
    /// <param name="hearsNode">True if the tunnel's node still answers another tunnel of this agent.</param>
    /// <param name="wasMember">True if the node that reports the tunnel's node as missing has known it.</param>
    public ResumeVerdict Evaluate(
        TunnelError error, bool? isAtOwnServer, TimeSpan elapsed, bool isWorthSaving = true, bool hearsNode = false, bool wasMember = false)
    {
        _failures++;
        var isReport = error is TunnelError.NodeMissing or TunnelError.NodeIsolated;
        // Another server's report counts only with both signs of a crash. Without peers, that server may be the one that is cut off.
        var showsCrash = wasMember && IsHomeRefused;
        var isHearsay = isAtOwnServer != true && !showsCrash;
        _isUnknown = error == TunnelError.UnknownTunnel || (isReport && isHearsay);
        if (isAtOwnServer == true && error == TunnelError.NodeUnreachable)
            _isolatedSince = null;
        switch (error)
        {
            case var _ when _isUnknown: // give up only if the tunnel's own server does not know it, since other servers may be in a different cluster
                return isAtOwnServer == true ? ResumeVerdict.GiveUp : ResumeVerdict.Replace;
            case TunnelError.NodeMissing when showsCrash && isAtOwnServer != true && !hearsNode:
                return ResumeVerdict.GiveUp;
            case var _ when isReport:
                return !isWorthSaving || WeighReport(error, elapsed, hearsNode) ? ResumeVerdict.GiveUp : ResumeVerdict.Replace;
            case var _ when error.IsRejection(): // the dialer throws only rejections that are final
                return ResumeVerdict.GiveUp;
            case var _ when isAtOwnServer is null:
                return ResumeVerdict.TryAgain;
            case TunnelError.TransportLost or TunnelError.HandshakeTimeout:
                return ++_unanswered > 2 && elapsed >= LongestUnanswered ? ResumeVerdict.Replace : ResumeVerdict.TryAgain;
            default:
                return ResumeVerdict.Replace;
        }
    }

    /// <summary>Classifies the last attempt, which reached a node, for the back-off.</summary>
    /// <param name="isSpare">True if the tunnel is replaced, and has no streams or undelivered data.</param>
    public Setback FindSetback(bool isSpare) => isSpare ? Setback.Spare : _isUnknown ? Setback.NotKnown : Setback.NotTaken;

    /// <summary>Returns how long the quick retries have run: since the tunnel's node was first reported missing, or else since the connection loss.</summary>
    public TimeSpan MeasureHurry(TimeSpan elapsed) => elapsed - (_missingSince ?? _isolatedSince ?? TimeSpan.Zero);

    /// <summary>Records a report that the tunnel's node cannot be reached. Returns true once such reports have lasted long enough to give up.</summary>
    private bool WeighReport(TunnelError report, TimeSpan elapsed, bool hearsNode)
    {
        // Start over if the node is alive, or after a long gap between reports, in which the agent may have been offline.
        if (hearsNode || elapsed - _reportedAt > DoubtLoneNodeFor)
            (_missingSince, _isolatedSince) = (null, null);
        _reportedAt = elapsed;
        if (hearsNode)
            return false;
        if (report == TunnelError.NodeMissing)
            _missingSince ??= elapsed;
        else
            _isolatedSince ??= elapsed;
        return _missingSince is { } since ? elapsed - since >= SearchFor : elapsed - _isolatedSince >= DoubtLoneNodeFor;
    }
}
