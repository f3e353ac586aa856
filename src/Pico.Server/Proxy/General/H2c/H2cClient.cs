namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// The HTTP/2 client of one upstream. It is closed when the upstream and its last request have left it: .NET fails a request whose client is closed
/// before the head is sent.
/// </summary>
/// <remarks>The client stays with its upstream. So a request tries one upstream at a time, and gives each the full connect time-out.</remarks>
internal sealed class H2cClient(HttpMessageInvoker invoker, Lazy<HttpMessageInvoker> ofUpgrades, TimeProvider time)
{
    private int _users = 1; // the upstream, until it is withdrawn
    private bool _isRetired;
    private long _usedAt = time.GetTimestamp();

    /// <summary>How long ago a request last began, or got its whole answer.</summary>
    public TimeSpan Idle => time.GetElapsedTime(Volatile.Read(ref _usedAt));

    /// <summary>
    /// Sends a request. Use it only after entering this client. WebSockets have connections of their own, which outlast a silence that fails requests.
    /// </summary>
    public HttpMessageInvoker InvokerFor(bool isUpgrade) => isUpgrade ? ofUpgrades.Value : invoker;

    /// <summary>Counts a request in; false if the client is closed. Paired with <see cref="Exit"/>.</summary>
    public bool TryEnter()
    {
        Volatile.Write(ref _usedAt, time.GetTimestamp());
        while (Volatile.Read(ref _users) is > 0 and var users)
        {
            if (Interlocked.CompareExchange(ref _users, users + 1, users) == users)
                return true;
        }

        return false;
    }

    /// <summary>Counts a request out. One that its client has given up proves nothing about the agent.</summary>
    public void Exit(bool wasAnswered)
    {
        if (wasAnswered)
            Volatile.Write(ref _usedAt, time.GetTimestamp());
        if (Interlocked.Decrement(ref _users) != 0)
            return;
        invoker.Dispose();
        if (ofUpgrades.IsValueCreated)
            ofUpgrades.Value.Dispose();
    }

    /// <summary>Counts the upstream out. Only the first call does.</summary>
    public void Retire()
    {
        if (!Interlocked.Exchange(ref _isRetired, true))
            Exit(wasAnswered: false);
    }
}
