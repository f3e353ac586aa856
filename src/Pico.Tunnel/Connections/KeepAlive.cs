namespace Pico.Tunnel.Connections;

/// <summary>
/// When to ping, when to give up, and the round trip that pings measured. Pure: told the time, in ticks of <see cref="TimeProvider.GetTimestamp"/>.
/// Guarded by the tunnel's gate, but for the round trips and <see cref="OnReceived"/>.
/// </summary>
internal sealed class KeepAlive(long interval, long timeout, long sampleEvery, long now)
{
    private long _lastReceived = now;
    private long _pingSent = now;
    private long _pingOutstanding;
    private long _checkDue = long.MaxValue;
    private long _excusedUntil; // a pause of this process has moved the end of the wait for an answer to here
    private RecentMinimum _recent = new(RecentSamples * sampleEvery, now);
    private RecentMinimum _path = new(PathSamples * sampleEvery, now);
    private long _roundTrip;
    private long _pathRoundTrip;
    private long _lastSample;

    private const int RecentSamples = 16;
    private const int PathSamples = 1200;

    /// <summary>The shortest of the last samples; 0 until there is one. While much is sent they are all those of full queues.</summary>
    public long RoundTrip => Volatile.Read(ref _roundTrip);

    /// <summary>
    /// The shortest of so many samples that some of them were taken while little was sent: what the path itself takes; 0 until there is one. A path that became longer is believed after
    /// ten minutes at the earliest.
    /// </summary>
    public long PathRoundTrip => Volatile.Read(ref _pathRoundTrip);

    /// <summary>When the peer was last heard. From any thread.</summary>
    public long LastReceived => Volatile.Read(ref _lastReceived);

    /// <summary>True while a ping is unanswered.</summary>
    public bool AwaitsPong => _pingOutstanding != 0;

    /// <summary>The peer is alive. From any thread.</summary>
    public void OnReceived(long now) => Volatile.Write(ref _lastReceived, now);

    /// <summary>
    /// Should the tunnel ping, or end? And when is that to be asked again: at <c>Next</c> at the latest.
    /// If it is asked later, this process has stood still, and that time is not the peer's silence.
    /// </summary>
    public (bool Ping, bool TimedOut, long Next) Check(long now)
    {
        var received = Volatile.Read(ref _lastReceived);
        var due = received + interval;
        if (_pingOutstanding == 0)
            return now >= due ? (true, false, _checkDue = now + Math.Min(interval, timeout)) : (false, false, _checkDue = due);

        // A ping that only measures the round trip goes out sooner than after a silence. It must not shorten the patience.
        var pause = Math.Max(0, now - Math.Max(_checkDue, Math.Max(received, _pingSent)));
        var end = _excusedUntil = Math.Max(Math.Max(due, _pingSent) + timeout, _excusedUntil) + pause;
        return (false, now >= end, _checkDue = Math.Min(end, due > now ? due : now + interval));
    }

    /// <summary>The last round trip with its queues, or the age of the unanswered ping if that is more.</summary>
    public long Delay(long now) => Math.Max(_lastSample, AwaitsPong ? now - _pingSent : 0);

    /// <summary>How long the peer has left a ping unanswered without sending anything else.</summary>
    public long Silence(long now) => AwaitsPong ? now - Math.Max(LastReceived, _pingSent) : 0;

    /// <summary>The tunnel has a new connection: the peer is alive, and the answer to an earlier ping would measure the break.</summary>
    public void Restart(long now)
    {
        (_pingOutstanding, _lastSample, _checkDue) = (0, 0, long.MaxValue);
        OnReceived(now);
    }

    /// <summary>While data flows, the round trip is measured anew now and then.</summary>
    public bool IsSampleDue(long now) => _pingOutstanding == 0 && now - _pingSent >= (RoundTrip == 0 ? 0 : sampleEvery);

    /// <summary>Probes leave no silence for a ping, and measure nothing. So an idle tunnel measures its round trip after six intervals anyway.</summary>
    public bool IsSampleOld(long now) => _pingOutstanding == 0 && now - _pingSent >= 6 * interval;

    /// <summary>A ping goes out with the stamp that this gives, which is never 0.</summary>
    public ulong BeginPing(long now)
    {
        _pingSent = now;
        _pingOutstanding = now == 0 ? 1 : now;
        return (ulong)_pingOutstanding;
    }

    /// <summary>The peer answered. A stamp that is not the outstanding one says nothing.</summary>
    public void EndPing(ulong stamp, long now)
    {
        if (_pingOutstanding == 0 || stamp != (ulong)_pingOutstanding)
            return;
        _pingOutstanding = 0;
        var sample = _lastSample = Math.Max(1, now - _pingSent);
        // Queues on the way only ever add to a sample.
        Volatile.Write(ref _roundTrip, _recent.Add(now, sample));
        Volatile.Write(ref _pathRoundTrip, _path.Add(now, sample));
    }
}
