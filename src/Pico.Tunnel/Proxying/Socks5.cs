using System.Buffers.Binary;
using System.Net;
using System.Text;

namespace Pico.Tunnel.Proxying;

/// <summary>
/// The messages of SOCKS5 (RFC 1928) for CONNECT, and of its login (RFC 1929). A parser returns null while its message is incomplete.
/// <code>
///              the client sends                                  the proxy answers
///   greeting   5 │ count │ methods …                             5 │ method
///   login      1 │ length │ user … │ length │ password …         1 │ status                      only with method 2
///   request    5 │ command │ 0 │ type │ address … │ port (2)     5 │ reply │ 0 │ 1 │ six zeros
/// </code>
/// </summary>
public static class Socks5
{
    /// <summary>The first byte of each message.</summary>
    public const byte Version = 5;

    private const byte OldVersion = 4;
    private const byte NoLogin = 0, Password = 2, NoMethod = 0xFF;
    private const byte LoginVersion = 1;
    private const byte Connect = 1;
    private const byte Ipv4 = 1, Name = 3, Ipv6 = 4;
    private const byte Succeeded = 0, Failed = 1, NotAllowed = 2, HostUnreachable = 4, Refused = 5, NoSuchCommand = 7, NoSuchType = 8;
    private const int HeadLength = 4;

    /// <summary>The answer to a login that is accepted.</summary>
    public static byte[] LoginAccepted => [LoginVersion, Succeeded];

    /// <summary>The answer to a login that is refused.</summary>
    public static byte[] LoginRefused => [LoginVersion, Failed];

    /// <summary>True if a client that begins with <paramref name="first"/> speaks some version of SOCKS.</summary>
    public static bool Begins(byte first) => first is Version or OldVersion;

    /// <summary>Parses the client's greeting. The result never has a target, and has a refusal if the client cannot continue.</summary>
    /// <param name="bytes">What the client has sent.</param>
    /// <param name="needsLogin">The client must log in. Otherwise it does so only if it offers nothing else.</param>
    public static ProxyRequest? ParseGreeting(ReadOnlySpan<byte> bytes, bool needsLogin = false)
    {
        if (bytes is [not Version, ..])
            return Refuse([0, 0x5B, 0, 0, 0, 0, 0, 0], "the client speaks SOCKS4, not SOCKS5"); // "rejected", in SOCKS4
        if (bytes.Length < 2 || bytes.Length < 2 + bytes[1])
            return null;
        var methods = bytes.Slice(2, bytes[1]);
        if (!needsLogin && methods.Contains(NoLogin))
            return new(2 + methods.Length);
        if (methods.Contains(Password))
            return new(2 + methods.Length) { IsLoginNext = true };
        return Refuse([Version, NoMethod], needsLogin ? "the client does not offer password login" : "the client offers no supported authentication method");
    }

    /// <summary>The answer to a greeting that has no refusal.</summary>
    public static byte[] Welcome(bool isLoginNext) => [Version, isLoginNext ? Password : NoLogin];

    /// <summary>Parses the client's login. The result has either a login or a refusal.</summary>
    public static ProxyRequest? ParseLogin(ReadOnlySpan<byte> bytes)
    {
        if (bytes is [not LoginVersion, ..])
            return Refuse(LoginRefused, "invalid SOCKS5 authentication request");
        if (bytes.Length < 2 || bytes.Length < 3 + bytes[1])
            return null;
        var user = bytes.Slice(2, bytes[1]);
        var passwordAt = 3 + user.Length;
        var length = passwordAt + bytes[passwordAt - 1];
        return bytes.Length < length ? null : new(length) { Login = new(Encoding.UTF8.GetString(user), Encoding.UTF8.GetString(bytes[passwordAt..length])) };
    }

    /// <summary>Parses the client's last message.</summary>
    public static ProxyRequest? ParseRequest(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length <= HeadLength)
            return null;
        if (bytes[0] != Version)
            return Refuse(Reply(Failed), "invalid SOCKS5 request");
        if (bytes[1] != Connect)
            return Refuse(Reply(NoSuchCommand), "the client requested a command other than CONNECT, such as BIND or UDP");
        if (bytes[3] is not (Ipv4 or Name or Ipv6))
            return Refuse(Reply(NoSuchType), "unknown address type");

        var (start, count) = bytes[3] switch
        {
            Ipv4 => (HeadLength, 4),
            Ipv6 => (HeadLength, 16),
            _ => (HeadLength + 1, bytes[HeadLength]),
        };
        var length = start + count + sizeof(ushort);
        if (bytes.Length < length)
            return null;
        var host = bytes.Slice(start, count);
        int port = BinaryPrimitives.ReadUInt16BigEndian(bytes[(start + count)..]);
        return new(length) { Target = bytes[3] == Name ? $"{Encoding.Latin1.GetString(host)}:{port}" : new IPEndPoint(new IPAddress(host), port).ToString() };
    }

    /// <summary>The answer to a request.</summary>
    public static byte[] Answer(ProxyReply reply) => Reply(reply switch
    {
        ProxyReply.Connected => Succeeded,
        ProxyReply.Forbidden => NotAllowed,
        ProxyReply.Refused => Refused,
        ProxyReply.Unreachable or ProxyReply.Timeout => HostUnreachable,
        _ => Failed,
    });

    // The bound address stays zero: it would tell the client about the agent's network.
    private static byte[] Reply(byte code) => [Version, code, 0, Ipv4, 0, 0, 0, 0, 0, 0];

    private static ProxyRequest Refuse(byte[] answer, string reason) => new(0) { Refusal = new(answer, reason) };
}
