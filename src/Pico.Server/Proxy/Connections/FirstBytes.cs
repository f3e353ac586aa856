using System.Buffers;
using Pico.Server.Proxy.Connections.ProxyProtocol;
using Pico.Server.Proxy.Wire;
using Pico.Tunnel.Proxying;

namespace Pico.Server.Proxy.Connections;

/// <summary>The protocol detected from a connection's first bytes.</summary>
internal enum FirstBytesKind
{
    /// <summary>Too few bytes to know.</summary>
    Undecided,

    /// <summary>HTTP/2 by prior knowledge.</summary>
    Http2,

    /// <summary>A TLS handshake on a port without TLS.</summary>
    Tls,

    /// <summary>SOCKS or HTTP CONNECT, on the port that has the client proxy.</summary>
    ClientProxy,

    /// <summary>Bytes that cannot begin an HTTP request, such as those of a database's client.</summary>
    NotHttp,

    /// <summary>Anything else: HTTP/1.1, or an error that its parser explains.</summary>
    Http1,
}

/// <summary>Tells protocols apart by a connection's first bytes.</summary>
internal static class FirstBytes
{
    /// <summary>The client's connection preface (RFC 9113 3.4).</summary>
    public static ReadOnlySpan<byte> Http2Preface => "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8;

    /// <summary>
    /// True if the bytes start a PROXY protocol header. Senders write it in one piece, so only the first segment is checked. PROXY could be an HTTP
    /// method, but the words matched after it are not valid request targets.
    /// </summary>
    public static bool AreProxyHeader(in ReadOnlySequence<byte> start)
    {
        var first = start.FirstSpan;
        return first.StartsWith(ProxyHeaderV2.Signature) || first.StartsWith("PROXY TCP4 "u8) || first.StartsWith("PROXY TCP6 "u8) || first.StartsWith("PROXY UNKNOWN"u8);
    }

    /// <summary>Decides, with as few bytes as possible. <paramref name="clientProxy"/> is the port's, if it has one.</summary>
    public static FirstBytesKind Decide(in ReadOnlySequence<byte> start, IClientProxy? clientProxy = null)
    {
        var length = (int)Math.Min(start.Length, Http2Preface.Length);
        Span<byte> first = stackalloc byte[length];
        start.Slice(0, length).CopyTo(first);

        if (first.IsEmpty)
            return FirstBytesKind.Undecided;
        if (Http2Preface.StartsWith(first))
            return length == Http2Preface.Length ? FirstBytesKind.Http2 : FirstBytesKind.Undecided;

        if (clientProxy is not null && Socks5.Begins(first[0]))
            return FirstBytesKind.ClientProxy;
        if (clientProxy is { IsOpen: true })
        {
            var line = first.TrimStart("\r\n"u8); // RFC 9112 2.2
            if (line.StartsWith(HttpConnect.Method))
                return FirstBytesKind.ClientProxy;
            if (HttpConnect.Method.StartsWith(line) && length < Http2Preface.Length)
                return FirstBytesKind.Undecided;
        }

        // A TLS record of type handshake (22), any 3.x version (RFC 8446 5.1). No HTTP method begins with this byte.
        if (first[0] == 0x16)
            return FirstBytesKind.Tls;
        return MayBeginRequest(first) || IsForParser(start) ? FirstBytesKind.Http1 : FirstBytesKind.NotHttp;
    }

    // A request begins with a method and a space. SSH's greeting looks the same, but no empty line ever follows it.
    private static bool MayBeginRequest(ReadOnlySpan<byte> first)
    {
        var line = first.TrimStart("\r\n"u8);
        var end = line.IndexOfAnyExcept(HttpChars.Token);
        return (end < 0 || (end > 0 && line[end] == ' ')) && !line.StartsWith("SSH-2.0-"u8);
    }

    // The parser refuses a malformed head at once too, and also counts and logs it.
    private static bool IsForParser(in ReadOnlySequence<byte> start) =>
        start.FirstSpan.IndexOf("\r\n\r\n"u8) >= 0 || start.FirstSpan.IndexOf(" HTTP/1."u8) >= 0;
}
