using Pico.Tunnel.Connections;

namespace Pico.Tunnel.Resuming;

/// <summary>
/// How long a node keeps a tunnel without a connection. Pure: told the time.
/// <code>
///   1 the line was silent                                 the long time
///   2 a relaying node went away, many agents were cut,    the long time, if the agent says that it tries for so long
///     or the agent gave up on a resuming HELLO
///   3 a lone close, which may be a crash                  until the agent's next probe is 3 s overdue (4 s with streams), and at least the least time,
///   4                                                     and longer while tunnels that were cut together with it resume
/// </code>
/// </summary>
/// <param name="Loss">The loss that it follows.</param>
/// <param name="Timeout">The long time. No wait is longer.</param>
/// <param name="MinTimeout">The least time.</param>
internal sealed record ResumeWait(ConnectionLoss Loss, TimeSpan Timeout, TimeSpan MinTimeout)
{
    /// <summary>An agent that learns of the loss only by its next probe has this long to dial.</summary>
    private static readonly TimeSpan TimeToDial = TimeSpan.FromSeconds(3);

    /// <summary>If that probe gets no answer at all, the agent dials 2 s later. On a long line the dial takes more than the second that is then left.</summary>
    private static readonly TimeSpan TimeToSaveStreams = TimeSpan.FromSeconds(4);

    /// <summary>When the wait began. That is later than the loss if a resume has failed in between.</summary>
    public required TimeSpan Began { get; init; }

    /// <summary>How long the agent had not been heard by then.</summary>
    public TimeSpan Silence { get; init; }

    /// <summary>After how much silence the agent probes at the latest. Zero for an older agent, which may also stop trying after 5 s.</summary>
    public TimeSpan ProbeInterval { get; init; }

    /// <summary>The tunnel has a stream to lose.</summary>
    public bool HasStream { get; init; }

    /// <summary>The agent has accepted a stream or sent data, and no probe since, so its next probe comes sooner.</summary>
    public bool WasInUse { get; init; }

    /// <summary>The node's own probe or ping went unanswered.</summary>
    public bool WasSilent { get; init; }

    /// <summary>The connection led through a node that drains, or whose link is lost.</summary>
    public bool IsRelayGone { get; init; }

    /// <summary>The connection brought a resuming HELLO and nothing else. So the agent lives and dials, but did not get the answer in time.</summary>
    public bool WasAbandoned { get; init; }

    /// <summary>True if the agent is not to blame.</summary>
    public bool IsLong => WasSilent || (KeepsTrying && (HasMissedOwnProbe || IsRelayGone || WasAbandoned || Loss.IsPartOfOutage)); // 1, 2

    private bool KeepsTrying => ProbeInterval > TimeSpan.Zero;

    private TimeSpan UntilProbe => (WasInUse ? SilenceWatch.AgentProbeInterval : ProbeInterval) - Silence;

    private bool HasMissedOwnProbe => -UntilProbe >= TunnelOptions.DialAfter;

    /// <summary>The length of the wait, as far as is known. <paramref name="extendedTo"/> comes from <see cref="LossHistory.FindExtension"/>.</summary>
    public TimeSpan Length(TimeSpan? extendedTo)
    {
        if (IsLong)
            return Timeout;
        var length = KeepsTrying ? Max(MinTimeout, UntilProbe + (HasStream ? TimeToSaveStreams : TimeToDial)) : MinTimeout; // 3
        length = Max(length, extendedTo - Began ?? TimeSpan.Zero); // 4
        return length < Timeout ? length : Timeout;
    }

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
