using Pico.Agent.Dialing;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Tunnels;

/// <summary>What follows from a try to resume that has failed.</summary>
internal enum ResumeVerdict
{
    /// <summary>No node has answered, so a new tunnel would fare no better.</summary>
    TryAgain,

    /// <summary>A node answers, but does not resume the tunnel. The tries go on, and a new tunnel takes the new streams.</summary>
    Replace,

    /// <summary>A node says that there is nothing to resume.</summary>
    GiveUp,
}

/// <summary>
/// The rules for the tries after one break, without clock or log. Only a node's word ends them.
/// A node that misses the tunnel's own may be cut off from it. So its report counts only after the agent has tried for a while to reach that node itself.
/// A close or a refused dial says nothing of how long the node waits, since it may come from a proxy on the way.
/// </summary>
/// <param name="random">Gives numbers from 0 to 1.</param>
internal sealed class ResumeTries(Func<double> random)
{
    /// <summary>For so long, a node that is still joining may hold the HELLO of a tunnel that can wait.</summary>
    public static readonly TimeSpan LongestHold = TimeSpan.FromSeconds(2);

    /// <summary>After so long, HELLOs that get no answer have the tunnel replaced.</summary>
    private static readonly TimeSpan LongestUnanswered = TimeSpan.FromSeconds(5);

    /// <summary>After the report of a node with peers, a balancer gets some twenty dials to lead to the tunnel's node.</summary>
    private static readonly TimeSpan SearchFor = TimeSpan.FromSeconds(8);

    /// <summary>The report of a node without peers counts when no other node has answered for so long.</summary>
    private static readonly TimeSpan DoubtLoneNodeFor = TimeSpan.FromSeconds(15);

    /// <summary>A node that passes the HELLO on says within 2 s if it cannot.</summary>
    private static readonly TimeSpan FirstHelloTimeout = TimeSpan.FromSeconds(2.5);

    /// <summary>A longer break does not put off the replacement of a relayed tunnel any further.</summary>
    private static readonly TimeSpan LongBreak = TimeSpan.FromSeconds(5);

    private int _failures;
    private int _unanswered;
    private bool _isUnknown;
    private TimeSpan? _missingSince; // the first report of a node with peers
    private TimeSpan? _isolatedSince; // the first report of a node without
    private TimeSpan _reportedAt; // the last of either

    /// <summary>How many addresses the next dial skips. Every second one begins at the tunnel's own, which most likely leads to its node.</summary>
    public int Skipped => _failures % 2 == 0 ? 0 : (_failures / 2) + 1;

    /// <summary>How many tries have failed.</summary>
    public int Failures => _failures;

    /// <summary>
    /// How long a tunnel that was resumed through another node takes new streams before it is replaced: two to six times as long as its break.
    /// After an outage, the handshakes for replacements would otherwise delay the tunnels that still wait.
    /// </summary>
    public TimeSpan ReplaceAfter(TimeSpan elapsed) => (elapsed < LongBreak ? elapsed : LongBreak) * (2 + (4 * random()));

    /// <summary>How long to wait for the answer to HELLO. A node that was slow to answer the dial, or the last HELLO, gets longer.</summary>
    public TimeSpan HelloTimeout(TimeSpan dialTime) => (FirstHelloTimeout * (1 << Math.Min(_unanswered, 2))) + dialTime;

    /// <summary>Judges a failed try.</summary>
    /// <param name="error">How it failed.</param>
    /// <param name="isAtOwnServer">Whether its HELLO went to the server that the tunnel was opened at; null if the dial failed.</param>
    /// <param name="elapsed">The time since the break.</param>
    /// <param name="isWorthSaving">The tunnel has something to save.</param>
    /// <param name="hearsNode">Another tunnel of the agent has an answer from the tunnel's node.</param>
    public ResumeVerdict Judge(TunnelError error, bool? isAtOwnServer, TimeSpan elapsed, bool isWorthSaving = true, bool hearsNode = false)
    {
        _failures++;
        var isReport = error is TunnelError.NodeMissing or TunnelError.NodeIsolated;
        _isUnknown = error == TunnelError.UnknownTunnel || (isReport && isAtOwnServer != true);
        if (isAtOwnServer == true && error == TunnelError.NodeUnreachable)
            _isolatedSince = null;
        switch (error)
        {
            case var _ when _isUnknown: // another server may belong to another cluster
                return isAtOwnServer == true ? ResumeVerdict.GiveUp : ResumeVerdict.Replace;
            case var _ when isReport:
                return !isWorthSaving || WeighReport(error, elapsed, hearsNode) ? ResumeVerdict.GiveUp : ResumeVerdict.Replace;
            case var _ when error.IsRejection(): // the dialer reports only one that it believes
                return ResumeVerdict.GiveUp;
            case var _ when isAtOwnServer is null:
                return ResumeVerdict.TryAgain;
            case TunnelError.TransportLost or TunnelError.HandshakeTimeout:
                return ++_unanswered > 2 && elapsed >= LongestUnanswered ? ResumeVerdict.Replace : ResumeVerdict.TryAgain;
            default:
                return ResumeVerdict.Replace;
        }
    }

    /// <summary>What the last try, which has reached a node, means for the pause.</summary>
    /// <param name="isSpare">The tunnel is replaced, and has nothing to save.</param>
    public Setback FindSetback(bool isSpare) => isSpare ? Setback.Spare : _isUnknown ? Setback.NotKnown : Setback.NotTaken;

    /// <summary>For how long the tries have been in a hurry: since the break, or since a report that starts the search for the tunnel's node.</summary>
    public TimeSpan MeasureHurry(TimeSpan elapsed) => elapsed - (_missingSince ?? _isolatedSince ?? TimeSpan.Zero);

    /// <summary>True if the tunnel's node counts as gone.</summary>
    private bool WeighReport(TunnelError report, TimeSpan elapsed, bool hearsNode)
    {
        // Without a line in between, the agent had no chance to reach the node.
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
