namespace Pico.Server.Auth.Revocation;

/// <summary>Hands a server the text of a list of revoked tokens from outside, sooner than a mounted file would. Thread-safe.</summary>
public sealed class RevokedFeed
{
    private volatile string? _text;

    /// <summary>Raised after <see cref="Set"/>.</summary>
    internal event Action? Changed;

    /// <summary>The latest text; null if there never was one.</summary>
    internal string? Text => _text;

    /// <summary>Replaces the list, which has the format of <c>revoked-file</c> and applies in addition to that file. The server need not be running.</summary>
    public void Set(string text)
    {
        _text = text;
        Changed?.Invoke();
    }
}
