namespace Pico.Server.Auth;

/// <summary>
/// Ends a tunnel or a request to the admin port when its token is withdrawn. <see cref="TokenGate.Watch"/> makes it, and its user disposes of it.
/// </summary>
internal sealed class TokenWatch(TokenGate gate, Action<TokenResult> end) : IDisposable
{
    private readonly Lock _lock = new();
    private VerifiedToken? _token;
    private bool _isOver; // under _lock

    /// <summary>Watches <paramref name="token"/> from now on, or nothing if null. May call <c>end</c> synchronously. Allocates nothing.</summary>
    public void Follow(VerifiedToken? token)
    {
        // The exchange is a fence: either the gate's review sees this token, or the check below sees the gate's new list.
        if (Interlocked.Exchange(ref _token, token) != token)
            Review();
    }

    /// <summary>Ends the tunnel or request, at most once, if its token is withdrawn.</summary>
    public void Review()
    {
        if (Volatile.Read(ref _token) is not { } token || gate.FindWithdrawal(token) is not { } withdrawal)
            return;
        // Under the lock, since Kestrel gives a request's context to another request after Dispose.
        lock (_lock)
        {
            if (_isOver)
                return;
            _isOver = true;
            end(withdrawal);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
            _isOver = true;
        gate.Forget(this);
    }
}
