namespace Pico.Server.Proxy.Http1;

/// <summary>What a connection of HTTP/1.1 waits for.</summary>
internal enum Waiting
{
    /// <summary>For a request.</summary>
    Request,

    /// <summary>For the service, or for one side to take what the other has sent.</summary>
    Exchange,

    /// <summary>For a client that may not have read its answer.</summary>
    Linger,

    /// <summary>For the client to take what was written last; then the connection closes.</summary>
    Close,

    /// <summary>For the same; then the connection is reset. <see cref="Connections.ClientTail"/> limits this wait, and not the heartbeat.</summary>
    Reset,
}

/// <summary>
/// What one connection waits for, and until when, in ticks of the <see cref="Heartbeat"/>. Written by the connection's flow and its pump, read by the heartbeat too.
/// </summary>
internal sealed class Http1Timeouts(Heartbeat heartbeat)
{
    /// <summary>How long a client may stand still that has its answer and still sends (RFC 9112 9.6).</summary>
    public const int LingerTicks = 5;

    /// <summary>How long such a client may take in all.</summary>
    public const int MaxLingerTicks = 30;

    // A client that has closed, or has half-closed, which looks the same, may be waiting for its answer (`nc -N` does that) or be gone. So often, in
    // ticks, the kernel is asked whether it is still there; bytes that a client takes who is gone end the exchange at once.
    private const int ClosedClientTicks = 5;

    private volatile int _deadline = int.MaxValue;
    private volatile int _lastMoment; // the end of the wait, however often the heartbeat looks before it
    private volatile Waiting _waiting;
    private volatile bool _isClientClosed;
    private volatile bool _isUpgraded;
    private int _lingerEnd;

    /// <summary>When the heartbeat is to look next.</summary>
    public int Deadline => _deadline;

    /// <summary>What is waited for.</summary>
    public Waiting Waiting => _waiting;

    /// <summary>The client has closed its side, and may still read.</summary>
    public bool IsClientClosed => _isClientClosed;

    /// <summary>The connection carries another protocol. The client's end is passed on then, and not looked after.</summary>
    public bool IsUpgraded
    {
        get => _isUpgraded;
        set => _isUpgraded = value;
    }

    /// <summary>True if the wait may go on after this look.</summary>
    public bool HasTimeLeft => !heartbeat.IsOver(_lastMoment);

    /// <summary>True until lingering has had all of its time.</summary>
    public bool MayLinger => !heartbeat.IsOver(_lingerEnd);

    /// <summary>Begins a wait; 0 ticks is no limit.</summary>
    public void Wait(Waiting waiting, int ticks)
    {
        _waiting = waiting;
        Renew(ticks);
    }

    /// <summary>Gives the present wait so many ticks from now.</summary>
    public void Renew(int ticks)
    {
        _deadline = _lastMoment = heartbeat.After(ticks);
        if (_isClientClosed)
            WatchClosedClient();
    }

    /// <summary>Begins to linger; the first piece may take <paramref name="ticks"/>.</summary>
    public void BeginLinger(int ticks)
    {
        _lingerEnd = heartbeat.After(MaxLingerTicks);
        Wait(Waiting.Linger, ticks);
    }

    /// <summary>Gives a lingering client time for another piece.</summary>
    public void RenewLinger() => _deadline = Math.Min(_lingerEnd, heartbeat.After(LingerTicks));

    /// <summary>Has the heartbeat look in so many ticks. The end of the wait stays.</summary>
    public void LookIn(int ticks) => _deadline = heartbeat.After(ticks);

    /// <summary>The same, unless it would look earlier.</summary>
    public void LookWithin(int ticks) => _deadline = Math.Min(_deadline, heartbeat.After(ticks));

    /// <summary>The client has closed its side: during an exchange the heartbeat looks every few ticks whether it is gone.</summary>
    public void WatchClosedClient()
    {
        _isClientClosed = true;
        if (_waiting == Waiting.Exchange && !_isUpgraded)
            _deadline = Math.Min(_lastMoment, heartbeat.After(ClosedClientTicks));
    }
}
