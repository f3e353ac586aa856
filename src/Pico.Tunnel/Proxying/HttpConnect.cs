using System.Globalization;
using System.Text;

namespace Pico.Tunnel.Proxying;

/// <summary>The messages of HTTP CONNECT (RFC 9110, section 9.3.6). Only the request line and the login count.</summary>
public static class HttpConnect
{
    /// <summary>The longest head of a request that needs no login.</summary>
    public const int MaxLength = 8 * 1024;

    /// <summary>The longest head of a request that needs a login. A token may have 16 KiB, and Basic authentication adds a third.</summary>
    public const int MaxLengthWithLogin = 32 * 1024;

    private const string Usage =
        "This endpoint is a proxy that supports only SOCKS5 and HTTP CONNECT. With curl, use -x socks5h://HOST:PORT, or add --proxytunnel.";

    /// <summary>How a request begins, after any empty lines.</summary>
    public static ReadOnlySpan<byte> Method => "CONNECT "u8;

    /// <summary>The answer to a request whose login is missing or not accepted.</summary>
    public static byte[] LoginRefused => Response(
        "407 Proxy Authentication Required\r\nProxy-Authenticate: Basic realm=\"pico\"",
        "unauthorized",
        "Use the endpoint ID as the username, and a token that lists this ID as the password.");

    /// <summary>Parses a request of at most <see cref="MaxLength"/> bytes.</summary>
    public static ProxyRequest? Parse(ReadOnlySpan<byte> bytes) => Parse(bytes, MaxLength);

    /// <summary>Parses a request; null while it is incomplete. It refuses another protocol at the first byte that differs.</summary>
    public static ProxyRequest? Parse(ReadOnlySpan<byte> bytes, int maxLength)
    {
        bytes = bytes[..Math.Min(bytes.Length, maxLength)];
        var head = bytes.TrimStart("\r\n"u8); // RFC 9112, section 2.2
        if (!Method.StartsWith(head[..Math.Min(head.Length, Method.Length)]))
            return Refuse("405 Method Not Allowed\r\nAllow: CONNECT", Usage, "the client speaks neither SOCKS5 nor HTTP CONNECT");
        if (HeadLength(head) is not { } length)
            return bytes.Length < maxLength ? null : BadRequest($"the request exceeds {maxLength} bytes");

        var lines = Encoding.Latin1.GetString(head[..length]).Split('\n');
        if (lines[0].TrimEnd('\r').Split(' ') is not [_, { Length: <= ProxyRequest.MaxTargetLength } target, "HTTP/1.1" or "HTTP/1.0"])
            return BadRequest("the request line is not CONNECT HOST:PORT HTTP/1.1");
        var colon = target.LastIndexOf(':');
        if (colon < 0 || !ushort.TryParse(target.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _))
            return BadRequest("the target has no valid port");
        return new(bytes.Length - head.Length + length) { Target = target, Login = LoginOf(lines.AsSpan(1)) };
    }

    /// <summary>The answer to a request. It says nothing about the agent's network.</summary>
    /// <param name="reply">What the client is told.</param>
    /// <param name="text">A sentence in ASCII for the body of a failure, in place of the usual one.</param>
    /// <param name="code">The value of <c>x-pico-error</c> for a failure, in place of the usual one.</param>
    public static byte[] Answer(ProxyReply reply, string? text = null, string? code = null)
    {
        if (reply == ProxyReply.Connected)
            return "HTTP/1.1 200 Connection established\r\n\r\n"u8.ToArray();
        var (status, usualCode, usualText) = reply switch
        {
            ProxyReply.Forbidden => ("403 Forbidden", "destination_forbidden", "The destination is not on the agent's allow list, or does not resolve."),
            ProxyReply.Refused or ProxyReply.Unreachable => ("502 Bad Gateway", "destination_unreachable", "The agent cannot connect to this destination."),
            ProxyReply.Timeout => ("504 Gateway Timeout", "destination_unreachable", "The agent's connection to the destination timed out."),
            ProxyReply.Limited => ("429 Too Many Requests", "rate_limited", "This client, its token, or the endpoint has reached a connection limit."),
            _ => ("503 Service Unavailable", "no_available_upstreams", "No agent is available to accept the connection."),
        };
        return Response(status, code ?? usualCode, text ?? usualText);
    }

    private static ProxyLogin? LoginOf(ReadOnlySpan<string> fields) =>
        ProxyLogin.Parse(ValueOf(fields, "Proxy-Authorization:"), ValueOf(fields, "x-pico-endpoint:"));

    // A field that comes twice counts as missing, because an intermediary may have used a different value than Pico would.
    private static string? ValueOf(ReadOnlySpan<string> fields, string nameAndColon)
    {
        string? value = null;
        foreach (var field in fields)
        {
            if (!field.StartsWith(nameAndColon, StringComparison.OrdinalIgnoreCase))
                continue;
            if (value is not null)
                return null;
            value = field[nameAndColon.Length..].Trim(' ', '\t', '\r');
        }

        return value;
    }

    // The head ends with an empty line. A line may end without CR (RFC 9112, section 2.2).
    private static int? HeadLength(ReadOnlySpan<byte> bytes)
    {
        var withCr = bytes.IndexOf("\n\r\n"u8);
        var withoutCr = bytes.IndexOf("\n\n"u8);
        if (withoutCr >= 0 && (withCr < 0 || withoutCr < withCr))
            return withoutCr + 2;
        return withCr >= 0 ? withCr + 3 : null;
    }

    private static ProxyRequest BadRequest(string reason) => Refuse("400 Bad Request", $"Bad request: {reason}.", reason);

    private static ProxyRequest Refuse(string status, string text, string reason) => new(0) { Refusal = new(Response(status, "bad_request", text), reason) };

    private static byte[] Response(string status, string code, string text) => Encoding.ASCII.GetBytes(
        $"HTTP/1.1 {status}\r\nx-pico-error: {code}\r\nContent-Type: text/plain\r\nContent-Length: {text.Length + 1}\r\nConnection: close\r\n\r\n{text}\n");
}
