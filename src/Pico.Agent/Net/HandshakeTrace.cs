using Pico.Options.Net;

namespace Pico.Agent.Net;

/// <summary>How far the client's side of one TLS handshake has come. That tells why it gets no answer. One thread writes, and any may read.</summary>
internal sealed class HandshakeTrace
{
    /// <summary>With all headers, so many bytes stay within the 1,280 that nearly every path carries in one packet.</summary>
    public const int OnePacket = 1200;

    private volatile int _writes;
    private volatile int _lastBytes;
    private volatile bool _isOver;

    /// <summary>True from the first message until the handshake has succeeded.</summary>
    public bool IsUnderWay => _writes > 0 && !_isOver;

    /// <summary>True if the message that waits for an answer may not fit into one packet.</summary>
    public bool IsLarge => IsUnderWay && _lastBytes > OnePacket;

    /// <summary>True if that is the first message. The OpenSSL that Pico holds sends such a one only if its configuration says so.</summary>
    public bool IsFirstLarge => IsLarge && _writes == 1;

    /// <summary>Words to follow "no answer"; empty unless the handshake is under way.</summary>
    public string ToWhat => !IsUnderWay ? "" : _writes == 1 ? " to the first TLS message" : " in the middle of the TLS handshake";

    /// <summary>The likely cause and the way out, if <see cref="IsFirstLarge"/>; else null.</summary>
    public string? Advice
    {
        get
        {
            if (!IsFirstLarge || !OperatingSystem.IsLinux())
                return null;
            var wayOut = OpenSslConfiguration.OfProcess is { } held
                ? $"Remove Groups from {held.File}, or {OpenSslConfiguration.WayOut}"
                : "Set Groups = X25519:P-256:P-384 in OpenSSL's configuration (OPENSSL_CONF)";
            return $"The key exchange makes the first TLS message {_lastBytes} bytes long, and some firewalls read only one packet. {wayOut}";
        }
    }

    /// <summary>The client sends <paramref name="bytes"/>. Each write but the first follows an answer.</summary>
    public void RecordWrite(int bytes) => (_lastBytes, _writes) = (bytes, _writes + 1);

    /// <summary>The handshake has succeeded.</summary>
    public void RecordSuccess() => _isOver = true;
}
