namespace Pico.Tunnel.Proxying;

/// <summary>One message from the client of a proxy. The handshake's last message has either a <see cref="Target"/> or a <see cref="Refusal"/>.</summary>
/// <param name="Length">How many bytes the message has. Bytes after the handshake's last message are for the destination.</param>
public sealed record ProxyRequest(int Length)
{
    /// <summary>The greatest length of <see cref="Target"/>, in characters of Latin-1.</summary>
    public const int MaxTargetLength = 300;

    /// <summary>The host, a colon and the port. The host is as the client has written it, so it can be any text. Only the agent judges it.</summary>
    public string? Target { get; init; }

    /// <summary>The login that the message holds; null if it has none, or none that can be read.</summary>
    public ProxyLogin? Login { get; init; }

    /// <summary>True for a greeting of SOCKS5 after which the client is to log in.</summary>
    public bool IsLoginNext { get; init; }

    /// <summary>The answer to a request that is not served, whatever its destination is.</summary>
    public ProxyRefusal? Refusal { get; init; }
}

/// <summary>Ends the handshake with a client whose request is unsupported or who is not admitted.</summary>
/// <param name="Answer">What the client gets.</param>
/// <param name="Reason">The text to log. It contains no client input.</param>
public sealed record ProxyRefusal(byte[] Answer, string Reason);
