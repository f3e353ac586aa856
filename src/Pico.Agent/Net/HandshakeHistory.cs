namespace Pico.Agent.Net;

/// <summary>
/// Decides whether the key exchange may be blamed for a failed TLS handshake with one peer. Thread-safe.
/// After a success, the peer is more likely busy or restarting. But a firewall can be new, so failures that last get the advice again.
/// </summary>
internal sealed class HandshakeHistory(TimeProvider time)
{
    /// <summary>Failures last if they go on for this long, without a success or a gap of this length.</summary>
    public static readonly TimeSpan LastingAfter = TimeSpan.FromMinutes(10);

    private readonly Lock _lock = new();
    private bool _hasSucceeded;
    private long? _firstFailure;
    private long _lastFailure;

    /// <summary>Records a handshake that has succeeded.</summary>
    public void RecordSuccess()
    {
        lock (_lock)
        {
            _hasSucceeded = true;
            _firstFailure = null;
        }
    }

    /// <summary>Records a failure. Returns its <see cref="HandshakeTrace.Advice"/>, or null if an earlier success speaks against that.</summary>
    public string? RecordFailure(HandshakeTrace trace)
    {
        if (trace.Advice is not { } advice)
            return null;
        lock (_lock)
        {
            var now = time.GetTimestamp();
            if (_firstFailure is null || time.GetElapsedTime(_lastFailure, now) >= LastingAfter)
                _firstFailure = now;
            _lastFailure = now;
            var isLasting = time.GetElapsedTime(_firstFailure.Value, now) >= LastingAfter;
            return _hasSucceeded && !isLasting ? null : advice;
        }
    }
}
