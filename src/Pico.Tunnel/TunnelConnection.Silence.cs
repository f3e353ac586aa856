using Pico.Tunnel.Connections;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel;

/// <summary>
/// Notices within seconds that the peer is frozen or cut off, long before the tunnel ends for it. A request on a kept stream has no other protection. The pings for that
/// go out only while such streams can exist, so a tunnel at rest costs nothing.
/// An agent that can resume watches as long as it has streams: its node waits only a few seconds after a reset, which the agent must notice.
/// </summary>
public sealed partial class TunnelConnection
{
    /// <summary>A process sends no more of these pings. Where more tunnels are in use, each is asked less often.</summary>
    private const double MaxProbesPerSecond = 2000;

    private const long NotSilent = long.MinValue;

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(400);

    private static readonly TimeSpan AgentProbeInterval = TimeSpan.FromSeconds(1);

    /// <summary>How long after its last data a tunnel is watched: longer than idle streams are kept.</summary>
    private static readonly TimeSpan WatchedFor = TimeSpan.FromSeconds(90);

    private static int _watchedTunnels;

    private bool _isWatched;
    private long _silentSince = NotSilent; // when the peer was last heard, once a ping has gone unanswered

    /// <summary>
    /// True from a probe that went unanswered for <see cref="TunnelOptions.SilentAfter"/> until the peer is heard, and while <see cref="IsResuming"/>.
    /// </summary>
    public bool IsSilent => IsResuming || HasMissedProbe;

    private bool HasMissedProbe => Volatile.Read(ref _silentSince) is not NotSilent and var since && since == _keepAlive.LastReceived;

    /// <summary>The tunnel is about to be used: keeps <see cref="IsSilent"/> up to date from now on. Cheap enough for every request.</summary>
    public void WatchForSilence()
    {
        if (Volatile.Read(ref _isWatched) || (DialsToResume ? Silent : _options.SilentAfter) is not { } patience || Interlocked.Exchange(ref _isWatched, true))
            return;
        ThreadPool.UnsafeQueueUserWorkItem(static s => _ = s.Tunnel.WatchAsync(s.Patience), (Tunnel: this, Patience: patience), preferLocal: false);
    }

    private async Task WatchAsync(TimeSpan patience)
    {
        var counted = DialsToResume ? 0 : 1; // an agent has few tunnels, and an interval of its own
        Interlocked.Add(ref _watchedTunnels, counted);
        var (bytes, usedAt) = (Bytes, _time.GetTimestamp());
        do
        {
            var interval = DialsToResume ? AgentProbeInterval
                : TimeSpan.FromSeconds(Math.Max(ProbeInterval.TotalSeconds, Volatile.Read(ref _watchedTunnels) / MaxProbesPerSecond));
            var heard = _keepAlive.LastReceived;
            var untilProbe = interval - _time.GetElapsedTime(heard);
            if (untilProbe > SharedTicks.Step)
                await PauseAsync(untilProbe);
            else
                await ProbeAsync(heard, interval, patience);
            if (Bytes != bytes)
                (bytes, usedAt) = (Bytes, _time.GetTimestamp());
        }
        while (Volatile.Read(ref _ending) == 0 && IsInUse());

        Interlocked.Add(ref _watchedTunnels, -counted);
        Volatile.Write(ref _isWatched, false);
        if (DialsToResume && IsInUse() && Volatile.Read(ref _ending) == 0)
            WatchForSilence(); // a stream came just now

        bool IsInUse() => DialsToResume ? StreamCount > 0 : _time.GetElapsedTime(usedAt) < (StreamCount > 0 ? WatchedFor : patience);
    }

    /// <summary>Probes, and completes when the peer was heard after <paramref name="heard"/>, or the tunnel has ended.</summary>
    private async Task ProbeAsync(long heard, TimeSpan interval, TimeSpan patience)
    {
        Probe();
        // Rounds are counted, not time: a pause of this process is not the peer's silence.
        for (var waited = interval; ; waited += interval)
        {
            await PauseAsync(interval);
            if (Volatile.Read(ref _ending) != 0)
                return;
            var isAnswered = _keepAlive.LastReceived != heard;
            if (IsResuming)
            {
                waited = TimeSpan.Zero;
                continue; // the handler has heard of that
            }

            var since = isAnswered || waited < patience ? NotSilent : heard;
            if (Interlocked.Exchange(ref _silentSince, since) != since)
                _handler.OnSilenceChanged(this, isSilent: !isAnswered);
            if (!isAnswered)
                continue;
            SignalLineIsBack();
            return;
        }
    }

    private void Probe()
    {
        if (_resumable is not null)
        {
            _resumable.Probe();
            return;
        }

        lock (Sender.Gate)
        {
            // With the stamp 0 it does not start the time-out that ends the tunnel.
            // A busy peer answers only its newest ping, so none may follow one that counts.
            if (!_keepAlive.AwaitsPong)
                Sender.AppendControl(FrameType.Ping, 0, [0, 0, 0, 0, 0, 0, 0, 0]);
        }
    }

    private Task PauseAsync(TimeSpan interval) => Task.Delay(SharedTicks.After(interval - (SharedTicks.Step / 2), _time), _time);
}
