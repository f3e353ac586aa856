namespace Pico.Tunnel.Protocol;

/// <summary>A new credential for an open tunnel (RENEW). It is not a record, whose generated text would show the token.</summary>
/// <param name="token">The token or secret, without <c>Bearer</c>.</param>
public sealed class Renewal(string token)
{
    /// <summary>The token or secret.</summary>
    public string Token { get; } = token;

    /// <summary>True if the node is only to say whether it would adopt the credential.</summary>
    public bool IsDry { get; init; }

    /// <summary>The expiry of the certificate that the agent saw when it presented this credential to the tunnel's server; null if there was none.</summary>
    public DateTimeOffset? CertificateEnd { get; init; }

    /// <summary>The start of that certificate's validity.</summary>
    public DateTimeOffset? CertificateStart { get; init; }
}
