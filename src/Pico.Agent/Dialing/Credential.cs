namespace Pico.Agent.Dialing;

/// <summary>A token as it was read, and the news that there is another by now.</summary>
internal sealed class Credential(string token)
{
    private const long Never = long.MinValue;

    private readonly TaskCompletionSource _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _rejected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isAccepted;
    private volatile bool _isRefused;
    private long _refusedSince = Never;
    private volatile SeenCertificate[] _certificates = []; // replaced, never changed

    /// <summary>The token; empty where there is none.</summary>
    public string Token { get; } = token;

    /// <summary>When it expires by its own word, which only the server can verify; null if that is not known.</summary>
    public DateTimeOffset? Expires { get; } = UnverifiedClaims.ReadExpiry(token);

    /// <summary>Whose token it is by its own word. A session goes on only with tokens of the subject that has opened it.</summary>
    public (string Issuer, string Name) Subject { get; } = UnverifiedClaims.ReadSubject(token);

    /// <summary>Completes when the source has another token.</summary>
    public Task Replaced => _replaced.Task;

    /// <summary>Completes when a server has rejected the token.</summary>
    public Task Rejected => _rejected.Task;

    /// <summary>True once a server has accepted the token.</summary>
    public bool IsAccepted => _isAccepted;

    /// <summary>True if the last server that has judged the token has rejected it, and <see cref="CredentialPolicy"/> believes that.</summary>
    public bool IsRefused => _isRefused;

    /// <summary>The timestamp since which each dial with it has been refused; null if the last one was not.</summary>
    public long? RefusedSince
    {
        get => Volatile.Read(ref _refusedSince) is not Never and var since ? since : null;
        set => Volatile.Write(ref _refusedSince, value ?? Never);
    }

    /// <summary>A server has accepted the token. Idempotent.</summary>
    public void Accept() => (_isAccepted, _isRefused, RefusedSince) = (true, false, null);

    /// <summary>A server has rejected the token. Idempotent.</summary>
    public void Reject()
    {
        _isRefused = true;
        _rejected.TrySetResult();
    }

    /// <summary>The source has another token. Idempotent.</summary>
    public void Replace() => _replaced.TrySetResult();

    /// <summary>Records the validity of the certificate that a server showed when it accepted the token; null without TLS.</summary>
    /// <remarks>One of two concurrent calls can be lost. That delays only a figure in the server's status.</remarks>
    public void RecordCertificate(int server, CertificateValidity? validity) =>
        _certificates = [.. Array.FindAll(_certificates, seen => seen.Server != server), new(server, validity)];

    /// <summary>What <see cref="RecordCertificate"/> has last recorded for that server; null if nothing.</summary>
    public CertificateValidity? FindCertificate(int server) => Array.Find(_certificates, seen => seen.Server == server)?.Validity;

    private sealed record SeenCertificate(int Server, CertificateValidity? Validity);
}
