using Pico.Tunnel.Resuming;

namespace Pico.Tunnel.Connections;

/// <summary>
/// Notices within seconds that the peer is frozen or cut off, long before the tunnel ends for it. A request on a kept stream has no other protection.
/// A node probes only while such streams can exist. An agent that can resume always probes, and more often while it has streams: only it can dial,
/// and its node waits only a few seconds after a reset. The watch also keeps this side from looking silent while it only receives.
/// </summary>
/// <param name="tunnel">The tunnel that is watched.</param>
/// <param name="resumable">Its transport, if it can be resumed.</param>
/// <param name="handler">Who is told of silence.</param>
internal sealed class SilenceWatch(TunnelConnection tunnel, ResumableTransport? resumable, ITunnelHandler handler)
{
    /// <summary>A probe that is unanswered for this long makes an agent dial, and a node keep the tunnel for the longer time.</summary>
    public static readonly TimeSpan ResumeAfter = TimeSpan.FromSeconds(2);

    /// <summary>An agent with streams probes after this much silence.</summary>
    public static readonly TimeSpan AgentProbeInterval = TimeSpan.FromSeconds(1);

    /// <summary>An agent without streams does after this much. A client that comes just after a NAT has forgotten the tunnel then waits at most 6 s.</summary>
    public static readonly TimeSpan IdleProbeInterval = TimeSpan.FromSeconds(4);

    /// <summary>A process sends no more probes. Where more tunnels are in use, each is asked less often.</summary>
    private const double MaxProbesPerSecond = 2000;

    private const long NotSilent = long.MinValue;

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(400);

    /// <summary>How long after its last data a tunnel is watched: longer than idle streams are kept.</summary>
    private static readonly TimeSpan WatchedFor = TimeSpan.FromSeconds(90);

    /// <summary>A side that receives data sends something at least this often.</summary>
    private static readonly TimeSpan AnswerInterval = TimeSpan.FromMilliseconds(500);

    private static int _watchedTunnels;

    private bool _isWatched;
    private long _silentSince = NotSilent; // when the peer was last heard, once a probe has gone unanswered
    private TaskCompletionSource? _lineBack; // guarded by the gate

    // Owned by the tunnel's reader.
    private long _unansweredSince;
    private int _batchesSeen = -1;

    /// <summary>True from a probe that went unanswered until the peer is heard.</summary>
    public bool HasMissedProbe => Volatile.Read(ref _silentSince) is not NotSilent and var since && since == LastReceived;

    private long LastReceived => tunnel.KeepAlive.LastReceived;

    private TimeProvider Time => tunnel.Time;

    /// <summary>Keeps <see cref="HasMissedProbe"/> up to date from now on, while the tunnel is in use. Cheap enough for every request.</summary>
    public void Watch()
    {
        if (Volatile.Read(ref _isWatched))
            return;
        if ((tunnel.DialsToResume ? ResumeAfter : tunnel.Options.SilentAfter) is not { } timeout || Interlocked.Exchange(ref _isWatched, true))
            return;
        ThreadPool.UnsafeQueueUserWorkItem(static s => _ = s.Watch.WatchAsync(s.Timeout), (Watch: this, Timeout: timeout), preferLocal: false);
    }

    /// <summary>On an agent's keep-alive timer: probes if the node has been silent for long. Gives the time until the next call is due.</summary>
    public TimeSpan ProbeIfIdle()
    {
        var left = IdleProbeInterval - Time.GetElapsedTime(LastReceived);
        // The last probe's answer came a round trip after it. Waiting for that rest would wake the agent once more.
        if (left > AnswerInterval)
            return left;
        if (!tunnel.IsResuming)
            Watch();
        return IdleProbeInterval;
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

    private async Task WatchAsync(TimeSpan timeout)
    {
        var isAgent = tunnel.DialsToResume;
        var counted = isAgent ? 0 : 1; // an agent has few tunnels, and an interval of its own
        Interlocked.Add(ref _watchedTunnels, counted);
        var (bytes, usedAt) = (tunnel.Bytes, Time.GetTimestamp());
        do
        {
            var interval = isAgent ? AgentProbeInterval
                : TimeSpan.FromSeconds(Math.Max(ProbeInterval.TotalSeconds, Volatile.Read(ref _watchedTunnels) / MaxProbesPerSecond));
            var heard = LastReceived;
            var untilProbe = interval - Time.GetElapsedTime(heard);
            if (untilProbe > SharedTicks.Step)
                await PauseAsync(untilProbe);
            else
                await ProbeAsync(heard, interval, timeout);
            if (tunnel.Bytes != bytes)
                (bytes, usedAt) = (tunnel.Bytes, Time.GetTimestamp());
        }
        while (!tunnel.IsEnding && IsInUse());

        Interlocked.Add(ref _watchedTunnels, -counted);
        Volatile.Write(ref _isWatched, false);
        if (isAgent && IsInUse() && !tunnel.IsEnding)
            Watch(); // a stream came just now

        bool IsInUse() => isAgent ? tunnel.StreamCount > 0 : Time.GetElapsedTime(usedAt) < (tunnel.StreamCount > 0 ? WatchedFor : timeout);
    }

    /// <summary>Probes, and completes when the peer was heard after <paramref name="heard"/>, or the tunnel has ended.</summary>
    private async Task ProbeAsync(long heard, TimeSpan interval, TimeSpan timeout)
    {
        Probe();
        // Rounds are counted, not time: a pause of this process is not the peer's silence.
        for (var waited = interval; ; waited += interval)
        {
            await PauseAsync(interval);
            if (tunnel.IsEnding)
                return;
            var isAnswered = LastReceived != heard;
            if (tunnel.IsResuming)
            {
                waited = TimeSpan.Zero;
                continue; // the handler has heard of that
            }

            var since = isAnswered || waited < timeout ? NotSilent : heard;
            if (Interlocked.Exchange(ref _silentSince, since) != since)
                handler.OnSilenceChanged(tunnel, isSilent: !isAnswered);
            if (!isAnswered)
                continue;
            SignalLineIsBack();
            return;
        }
    }

    private void Probe()
    {
        if (resumable is not null)
        {
            resumable.Probe();
            return;
        }

        lock (tunnel.Sender.Gate)
        {
            // With the stamp 0 it does not start the time-out that ends the tunnel.
            // A busy peer answers only its newest ping, so none may follow one that counts.
            if (!tunnel.KeepAlive.AwaitsPong)
                tunnel.Sender.AppendPing(stamp: 0);
        }
    }

    private Task PauseAsync(TimeSpan interval) => Task.Delay(SharedTicks.After(interval - (SharedTicks.Step / 2), Time), Time);
}
