namespace Pico.Server.Tls;

/// <summary>Whether a port asks its clients for a certificate.</summary>
public enum TlsClientAuth
{
    /// <summary><see cref="Require"/> if there are authorities for it, else <see cref="Off"/>.</summary>
    Auto,

    /// <summary>Nobody is asked.</summary>
    Off,

    /// <summary>A client certificate is optional, but must be valid if sent.</summary>
    Request,

    /// <summary>Nobody enters without a valid one.</summary>
    Require,
}
