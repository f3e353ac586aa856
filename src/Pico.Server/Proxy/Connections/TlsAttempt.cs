namespace Pico.Server.Proxy.Connections;

/// <summary>Tells whoever has set this feature that the client began a TLS handshake where plain HTTP was expected, and was refused.</summary>
internal sealed class TlsAttempt
{
    /// <summary>True once that has happened.</summary>
    public bool WasMade { get; set; }
}
