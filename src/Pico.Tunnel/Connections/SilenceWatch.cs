using Pico.Tunnel.Resuming;

namespace Pico.Tunnel.Connections;

/// <summary>
/// Notices within seconds that the peer is frozen or cut off, long before the tunnel ends for it. Its timer runs only while the tunnel is watched:
/// <code>
///   1 a node, or a forwarder              from sending OPEN or DATA until it hears the peer; a forwarder also while an open waits
///   2 an agent                            from any use until a later probe is answered, and for one probe after <see cref="IdleProbeInterval"/>
///   3 a node with another kind of peer    while streams may be kept
///   4 an agent with an older node         while it has streams, and for one probe after <see cref="OlderIdleProbeInterval"/>
/// </code>
/// So on a quiet tunnel only the agent probes: only it can dial. The watch also keeps this side from looking silent while it only receives.
/// </summary>
/// <param name="tunnel">The tunnel that is watched.</param>
/// <param name="resumable">Its transport, if it can be resumed.</param>
/// <param name="handler">Who is told of silence.</param>
internal sealed class SilenceWatch(TunnelConnection tunnel, ResumableTransport? resumable, ITunnelHandler handler)
{
    /// <summary>An agent whose tunnel was just used probes after this much silence.</summary>
    public static readonly TimeSpan AgentProbeInterval = TimeSpan.FromSeconds(1);

    /// <summary>Otherwise it does after this much. A client that comes just after a NAT has forgotten the tunnel then waits for 7 s and a dial.</summary>
    public static readonly TimeSpan IdleProbeInterval = TimeSpan.FromSeconds(5);

    /// <summary>An older node keeps a tunnel for only 5 s after a reset.</summary>
    private static readonly TimeSpan OlderIdleProbeInterval = TimeSpan.FromSeconds(4);

    /// <summary>A process sends no more probes. Where more tunnels are watched, each is asked less often.</summary>
    private const double MaxProbesPerSecond = 2000;

    private const long Never = long.MinValue;

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(400);

    /// <summary>Nearly every answer comes in time. So a node's polls are few, and each serves many tunnels.</summary>
    private static readonly TimeSpan NodeStep = TimeSpan.FromMilliseconds(200);

    /// <summary>How long after its last data a tunnel of case 3 is watched: longer than idle streams are kept.</summary>
    private static readonly TimeSpan WatchedFor = TimeSpan.FromSeconds(90);

    /// <summary>A side that receives data sends something at least this often.</summary>
    private static readonly TimeSpan AnswerInterval = TimeSpan.FromMilliseconds(500);

    private static int _watchedTunnels; // on a node; an agent has few, and an interval of its own

    private readonly TimeSpan? _timeout = tunnel.DialsToResume ? TunnelOptions.DialAfter : tunnel.Options.SilentAfter;
    private bool _isWatched;
    private int _opens; // of a forwarder: those that wait for their answer
    private long _usedAt = Never; // cases 1 and 2: the first use since SettledAt; case 3: the last poll that found new data
    private long _probedAt = Never + 1;
    private long _silentSince = Never; // when the peer was last heard, once a probe has gone unanswered
    private TaskCompletionSource? _lineBack; // guarded by the gate

    // Owned by whoever has set _isWatched, and then by the timer.
    private ITimer? _timer;
    private long _heardAtProbe = Never; // until the probe is answered
    private TimeSpan _waited;
    private (long Received, long Sent) _bytes;

    // Owned by the tunnel's reader.
    private long _unansweredSince;
    private int _batchesSeen = -1;

    /// <summary>True from a probe that went unanswered until the peer is heard.</summary>
    public bool HasMissedProbe => Volatile.Read(ref _silentSince) is not Never and var since && since == LastReceived;

    /// <summary>After how much silence an agent probes at the latest.</summary>
    public TimeSpan IdleInterval => IsOnDemand ? IdleProbeInterval : OlderIdleProbeInterval;

    private bool IsAgent => tunnel.DialsToResume;

    private bool IsOnDemand => tunnel.ProbesOnDemand || tunnel.Options.ProbesOnDemand;

    private long LastReceived => tunnel.KeepAlive.LastReceived;

    /// <summary>No use before this needs a probe. What an agent hears does not settle a use: more requests may follow, and be lost.</summary>
    private long SettledAt => IsAgent ? Volatile.Read(ref _probedAt) : LastReceived;

    private TimeProvider Time => tunnel.Time;

    private TimeSpan Step => IsOnDemand && !IsAgent ? NodeStep : SharedTicks.Step;

    private TimeSpan Interval => IsAgent ? AgentProbeInterval
        : TimeSpan.FromSeconds(Math.Max(ProbeInterval.TotalSeconds, Volatile.Read(ref _watchedTunnels) / MaxProbesPerSecond));

    private bool NeedsWatch => IsOnDemand ? Volatile.Read(ref _usedAt) >= SettledAt || Volatile.Read(ref _opens) > 0 // 1, 2
        : IsAgent ? tunnel.StreamCount > 0 // 4
        : Time.GetElapsedTime(_usedAt) < (tunnel.StreamCount > 0 ? WatchedFor : _timeout); // 3

    /// <summary>This side is about to use a stream. Keeps <see cref="HasMissedProbe"/> up to date from now on. Cheap enough for every write.</summary>
    public void Watch()
    {
        if (_timeout is null)
            return;
        if (IsOnDemand && Volatile.Read(ref _usedAt) < SettledAt)
            Interlocked.Exchange(ref _usedAt, Time.GetTimestamp());
        if (TryBeginWatch())
            PollAfter(Interval);
    }

    /// <summary>An open begins or ends. A node may take seconds for its answer, and only a forwarder can do something if it dies meanwhile.</summary>
    public void CountOpen(int change)
    {
        if (tunnel.Options.ProbesOnDemand)
            Interlocked.Add(ref _opens, change);
    }

    /// <summary>OPEN or DATA has come. The peer owes a node nothing for that, but in case 3 the stream may be kept, also by another node.</summary>
    public void OnUsedByPeer()
    {
        if (IsAgent || !IsOnDemand)
            Watch();
    }

    /// <summary>On an agent's keep-alive timer: probes if the node has been silent for long. Gives the time until the next call is due.</summary>
    public TimeSpan ProbeIfIdle()
    {
        var left = IdleInterval - Time.GetElapsedTime(LastReceived);
        // The last probe's answer came a round trip after it. Waiting for that rest would wake the agent once more.
        if (left > AnswerInterval)
            return left;
        if (!tunnel.IsResuming && TryBeginWatch())
            Probe();
        return IdleInterval;
    }

    /// <summary>Completes when the tunnel is not silent any more, or ends.</summary>
    public Task WhenLineIsBack()
    {
        lock (tunnel.Sender.Gate)
        {
            var waits = tunnel.IsSilent && !tunnel.IsEnding;
            return waits ? (_lineBack ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task : Task.CompletedTask;
        }
    }

    /// <summary>Completes <see cref="WhenLineIsBack"/>.</summary>
    public void SignalLineIsBack()
    {
        lock (tunnel.Sender.Gate)
        {
            _lineBack?.SetResult();
            _lineBack = null;
        }
    }

    /// <summary>Data has come. The peer's pings may wait behind more of it, so it gets an answer unasked: it must not take this side for frozen.</summary>
    public void KeepAnswering()
    {
        var (sender, now) = (tunnel.Sender, LastReceived);
        if (sender.Batches != _batchesSeen)
        {
            (_batchesSeen, _unansweredSince) = (sender.Batches, now);
        }
        else if (Time.GetElapsedTime(_unansweredSince, now) >= AnswerInterval)
        {
            _unansweredSince = now;
            if (resumable is not null)
            {
                resumable.AnswerUnasked();
                return;
            }

            lock (sender.Gate)
                sender.AppendUnaskedPong();
        }
    }

    private bool TryBeginWatch()
    {
        if (Volatile.Read(ref _isWatched) || tunnel.IsEnding || Interlocked.Exchange(ref _isWatched, true))
            return false;
        if (!IsAgent)
            Interlocked.Increment(ref _watchedTunnels);
        if (!IsOnDemand)
            (_bytes, _usedAt) = (tunnel.Bytes, Time.GetTimestamp());
        return true;
    }

    private void EndWatch()
    {
        if (!IsAgent)
            Interlocked.Decrement(ref _watchedTunnels);
        Interlocked.Exchange(ref _isWatched, false);
        if (NeedsWatch && TryBeginWatch()) // a use came just now
            PollAfter(Interval);
    }

    private void Poll()
    {
        if (!tunnel.IsEnding && _heardAtProbe != Never && !IsProbeAnswered())
        {
            AwaitAnswer();
            return;
        }

        if (!IsOnDemand && tunnel.Bytes != _bytes)
            (_bytes, _usedAt) = (tunnel.Bytes, Time.GetTimestamp());
        // A node gives the answer to its own frames the whole interval.
        var untilProbe = Interval - Time.GetElapsedTime(IsOnDemand && !IsAgent ? Math.Max(Volatile.Read(ref _usedAt), LastReceived) : LastReceived);
        if (tunnel.IsEnding || !NeedsWatch)
            EndWatch();
        else if (untilProbe > Step)
            PollAfter(untilProbe);
        else
            Probe();
    }

    /// <summary>Also tells the handler of a change.</summary>
    private bool IsProbeAnswered()
    {
        if (tunnel.IsResuming)
        {
            _waited = TimeSpan.Zero;
            return false; // the handler has heard of that
        }

        var isAnswered = LastReceived != _heardAtProbe || (_waited >= _timeout && tunnel.HasUnread);
        var since = isAnswered || _waited < _timeout ? Never : _heardAtProbe;
        if (Interlocked.Exchange(ref _silentSince, since) != since)
            handler.OnSilenceChanged(tunnel, isSilent: !isAnswered);
        if (!isAnswered)
            return false;
        _heardAtProbe = Never;
        SignalLineIsBack();
        return true;
    }

    private void Probe()
    {
        (_heardAtProbe, _waited) = (LastReceived, TimeSpan.Zero);
        Volatile.Write(ref _probedAt, Time.GetTimestamp());
        if (resumable is not null)
        {
            resumable.Probe();
        }
        else
        {
            lock (tunnel.Sender.Gate)
            {
                // With the stamp 0 it does not start the time-out that ends the tunnel.
                // A busy peer answers only its newest ping, so none may follow one that counts.
                if (!tunnel.KeepAlive.AwaitsPong)
                    tunnel.Sender.AppendPing(stamp: 0);
            }
        }

        AwaitAnswer();
    }

    // Rounds are counted, not time: a pause of this process is not the peer's silence.
    private void AwaitAnswer()
    {
        var interval = Interval;
        _waited += interval;
        PollAfter(interval);
    }

    private void PollAfter(TimeSpan delay) =>
        (_timer ??= CreateTimer()).Change(SharedTicks.After(delay - (Step / 2), Step, Time), Timeout.InfiniteTimeSpan);

    /// <summary>It needs no disposal: its last poll leaves it unarmed.</summary>
    private ITimer CreateTimer()
    {
        // The timer outlives the request that starts it, and must not keep that request's context.
        using (ExecutionContext.SuppressFlow())
            return tunnel.Timers.CreateTimer(static state => ((SilenceWatch)state!).Poll(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
