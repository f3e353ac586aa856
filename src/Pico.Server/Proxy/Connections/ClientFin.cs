using Pico.Core;
using Pico.Tunnel;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Proxy.Connections;

/// <summary>What a client's FIN has meant for one try of its request.</summary>
internal enum FinEffect : byte
{
    /// <summary>There was none, or the service has not been told. The stream may serve another client.</summary>
    None,

    /// <summary>It came with the request, and the service has been told. The client may still be waiting for its response.</summary>
    PassedOn,

    /// <summary>It came late, so the client has given up. The service may have been told.</summary>
    ClientLeft,
}

/// <summary>
/// Acts on the FIN of an HTTP/1.1 client. TCP shows the same FIN for a client that half-closes and for one that closes.
/// But a half-close comes with the request, while a client that gives up closes later:
/// <code>
///                               the request is unsent      the service has the request
///   over HalfCloseTime after    1 it is dropped            2 the FIN is passed on at once
///   earlier                       it is sent               3 the FIN is passed on HalfCloseTime after the request
/// </code>
/// The delay in case 3 lets a quick service answer, since many drop a request at a FIN. A hung service ignores the FIN of case 2, so its request
/// is dropped if no response has begun after <see cref="LastAnswerTime"/>. One instance serves all requests of a connection.
/// It allocates only a timer, for the first FIN or unread body. Any thread.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="readInput">Tells when the bytes of a body arrive that nobody reads yet. Null if that is not known.</param>
/// <param name="drop">Ends the request, and its connection.</param>
internal sealed class ClientFin(TimeProvider time, Func<ArrivedInput?> readInput, Action drop)
{
    /// <summary>A FIN within this time of the request's last byte is a half-close.</summary>
    public static readonly TimeSpan HalfCloseTime = WaitingClient.HalfCloseTime;

    /// <summary>How long a request keeps its memory after its client has left, in case the client has only half-closed late.</summary>
    public static readonly TimeSpan LastAnswerTime = TimeSpan.FromSeconds(5);

    /// <summary>No event reports the bytes of a body that nobody reads, or the FIN behind them.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private const long NotCounted = -1;

    private readonly Lock _lock = new(); // guards all fields
    private ITimer? _timer;
    private TimeSpan? _finAt;
    private TimeSpan? _lastByteAt;
    private long _bytes = NotCounted; // of the connection, at _lastByteAt
    private bool _isWhole; // the request's last byte has been read
    private bool _isUnsent;
    private object? _service; // the TunnelStream or Action that the FIN goes to
    private TimeSpan? _passAt; // of an early FIN
    private bool _isPassedOn;
    private TimeSpan? _dropAt; // of a request whose service has been told that the client has left
    private volatile bool _isAnswered;

    private bool HasClientLeft => _finAt - _lastByteAt > HalfCloseTime;

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>The client's FIN has come.</summary>
    public void Record() => Update(hasFin: true);

    /// <summary>
    /// Records that a request's head was read at timestamp <paramref name="now"/>. <paramref name="isWhole"/> is true if the request is already complete.
    /// Does nothing if that request has begun already, and is still unsent.
    /// </summary>
    public void BeginRequest(long now, bool isWhole)
    {
        lock (_lock)
        {
            if (_isUnsent)
                return;
            _isWhole = isWhole;
            _lastByteAt = isWhole ? time.GetElapsedTime(0, now) : null;
            AwaitStream();
        }
    }

    /// <summary>The request is unsent again, because it is about to be repeated. If it was never sent, its times stay as they were measured.</summary>
    public void BeginRepetition()
    {
        lock (_lock)
        {
            if (!_isUnsent)
                AwaitStream();
        }
    }

    /// <summary>Call this before the request's first byte is written. False if its client has left, so that it must not be.</summary>
    public bool TryBeginSending()
    {
        lock (_lock)
        {
            if (_isUnsent && _bytes != NotCounted)
                ReadArrivals(hasFin: false);
            if (HasClientLeft)
                return false;
            _isUnsent = false;
            if (!_isWhole)
                _lastByteAt = null; // more of the body may come
            return true;
        }
    }

    /// <summary>
    /// Call this once the whole request is written to <paramref name="stream"/>, which a FIN then half-closes.
    /// With <paramref name="isUpgrade"/>, an early FIN is left to the new protocol, since that can have bytes before it.
    /// </summary>
    public void PassTo(TunnelStream stream, bool isUpgrade) => Follow(stream, passesEarlyFin: !isUpgrade);

    /// <summary>Makes a FIN call <paramref name="cancel"/>. This is for HTTP/2 services, which have no half-close after a request.</summary>
    public void PassTo(Action cancel) => Follow(cancel, passesEarlyFin: true);

    /// <summary>The service's response has begun. A client that has left answers it with a reset.</summary>
    public void RecordAnswer() => _isAnswered = true;

    /// <summary>Ends a try, or a request that had none. After <see cref="FinEffect.None"/>, the stream will not be touched.</summary>
    public FinEffect Release()
    {
        lock (_lock)
        {
            var effect = HasClientLeft ? FinEffect.ClientLeft : _isPassedOn ? FinEffect.PassedOn : FinEffect.None;
            (_service, _isUnsent, _isPassedOn, _dropAt) = (null, false, false, null);
            return effect;
        }
    }

    private void AwaitStream()
    {
        (_service, _isUnsent, _bytes, _isAnswered) = (null, true, NotCounted, false);
        if (!_isWhole)
            UpdateIn(PollInterval);
    }

    private void Follow(object service, bool passesEarlyFin)
    {
        lock (_lock)
        {
            var now = Now;
            (_service, _isUnsent, _isWhole) = (service, false, true);
            _lastByteAt ??= now;
            _passAt = passesEarlyFin ? now + HalfCloseTime : null;
            if (_finAt is null)
                return;
        }

        Update(hasFin: false);
    }

    // A timer of an earlier request may call this too, which is harmless.
    private void Update(bool hasFin)
    {
        object? told;
        lock (_lock)
        {
            if (_isUnsent)
                ReadArrivals(hasFin);
            if (hasFin)
                _finAt ??= Now;
            told = _isUnsent ? EvaluateUnsent() : EvaluateSent() ?? DropIfAbandoned();
        }

        (told as TunnelStream)?.CompleteOutput();
        (told as Action)?.Invoke();
    }

    private Action? EvaluateUnsent()
    {
        if (_finAt is null && _bytes != NotCounted)
            UpdateIn(PollInterval);
        return HasClientLeft ? drop : null; // 1
    }

    private object? EvaluateSent()
    {
        if (_service is not { } service || _finAt is null)
            return null;
        var wait = HasClientLeft ? TimeSpan.Zero : _passAt - Now; // 2, 3
        if (wait is null)
            return null;
        if (wait > TimeSpan.Zero)
        {
            UpdateIn(wait.Value);
            return null;
        }

        (_service, _isPassedOn) = (null, true);
        if (HasClientLeft)
        {
            _dropAt = Now + LastAnswerTime;
            UpdateIn(LastAnswerTime);
        }

        return service;
    }

    private Action? DropIfAbandoned()
    {
        if (_isAnswered || _dropAt - Now is not { } wait)
            return null;
        if (wait <= TimeSpan.Zero)
            return drop;
        UpdateIn(wait);
        return null;
    }

    // The kernel's times also hold if this process has stood still, which would make an early FIN look late.
    private void ReadArrivals(bool hasFin)
    {
        if (readInput() is not var (arrivals, closeNotifySize))
            return;
        var now = Now;
        var hasMore = _bytes == NotCounted || arrivals.Bytes - _bytes > closeNotifySize;
        if (hasMore && !_isWhole)
            (_bytes, _lastByteAt) = (arrivals.Bytes, now - arrivals.SinceLastByte);
        if (hasFin || arrivals.HasEnded)
            _finAt ??= now - arrivals.SinceLastSegment;
    }

    private void UpdateIn(TimeSpan wait)
    {
        _timer ??= time.CreateTimer(static fin => ((ClientFin)fin!).Update(hasFin: false), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(TimerWait.For(wait), Timeout.InfiniteTimeSpan);
    }
}
