namespace Pico.Server.Auth.Revocation;

/// <summary>
/// Ends a tunnel or a request to the admin port when its token is withdrawn. <see cref="TokenGate.Watch"/> makes it, and its user disposes of it.
/// </summary>
internal sealed class TokenWatch(TokenGate gate, Action<TokenResult> end, Action? reviewed) : IDisposable
{
    private readonly Lock _lock = new();
    private VerifiedToken? _token;
    private bool _isOver; // under _lock

    /// <summary>Watches <paramref name="token"/> from now on, or nothing if null. May call <c>end</c> synchronously. Allocates nothing.</summary>
    public void Follow(VerifiedToken? token)
    {
        // The exchange is a fence: either TokenGate's recheck after a withdrawal sees this token, or Review below sees that withdrawal.
        if (Interlocked.Exchange(ref _token, token) != token)
            Review();
    }

    /// <summary>Ends the tunnel or request, at most once, if its token is withdrawn.</summary>
    public void Review()
    {
        if (Volatile.Read(ref _token) is not { } token)
            return;
        if (gate.FindWithdrawal(token) is not { } withdrawal)
        {
            reviewed?.Invoke();
            return;
        }

        // The lock keeps end from running after Dispose, when Kestrel may have reused the request's context.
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
