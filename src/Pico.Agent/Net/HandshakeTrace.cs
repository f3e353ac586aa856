using Pico.Core.Net;

namespace Pico.Agent.Net;

/// <summary>Tracks a client's TLS handshake, to help explain a missing answer. One thread writes, and any may read.</summary>
internal sealed class HandshakeTrace
{
    /// <summary>A payload of this size, plus headers, fits the 1,280-byte packets that nearly every path carries.</summary>
    public const int OnePacket = 1200;

    private volatile int _writes;
    private volatile int _lastBytes;
    private volatile bool _isOver;

    /// <summary>True from the first message until the handshake has succeeded.</summary>
    public bool IsUnderWay => _writes > 0 && !_isOver;

    /// <summary>True if the message that waits for an answer may not fit into one packet.</summary>
    public bool IsLarge => IsUnderWay && _lastBytes > OnePacket;

    /// <summary>True if the large unanswered message is the ClientHello. Pico's bundled OpenSSL sends a large one only if configured to.</summary>
    public bool IsFirstLarge => IsLarge && _writes == 1;

    /// <summary>The text that follows "no answer" in an error message; empty unless the handshake is under way.</summary>
    public string ToWhat => !IsUnderWay ? "" : _writes == 1 ? " to the first TLS message" : " in the middle of the TLS handshake";

    /// <summary>The likely cause and remedy if <see cref="IsFirstLarge"/>; otherwise null.</summary>
    public string? Advice
    {
        get
        {
            if (!IsFirstLarge || !OperatingSystem.IsLinux())
                return null;
            var wayOut = OpenSslConfiguration.OfProcess is { } held
                ? $"Remove the 'Groups' setting from {held.File}, or {OpenSslConfiguration.WayOut}"
                : "Set 'Groups = X25519:P-256:P-384' in OpenSSL's configuration (OPENSSL_CONF)";
            return $"The key exchange makes the first TLS message {_lastBytes} bytes long, and some firewalls read only one packet. {wayOut}";
        }
    }

    /// <summary>The client sends <paramref name="bytes"/>. Each write but the first follows an answer.</summary>
    public void RecordWrite(int bytes) => (_lastBytes, _writes) = (bytes, _writes + 1);

    public void RecordSuccess() => _isOver = true;
}
