using System.Text;

namespace Pico.Server.Proxy.Wire;

/// <summary>The target of a request line, taken apart (RFC 9112 3.2).</summary>
internal readonly ref struct RequestTarget
{
    private const byte Delete = 0x7F;

    private RequestTarget(ReadOnlySpan<byte> authority, ReadOnlySpan<byte> path)
    {
        Authority = authority;
        Path = path;
    }

    /// <summary>The authority of the absolute form, which stands for Host (RFC 9112 3.2.2); else empty.</summary>
    public ReadOnlySpan<byte> Authority { get; }

    /// <summary>Path and query as they were received, or <c>*</c>. Of an absolute form without a path it is empty, or begins with the query.</summary>
    public ReadOnlySpan<byte> Path { get; }

    /// <summary>
    /// Takes <paramref name="target"/> apart. False for what no service could be asked for: the authority form (CONNECT), other schemes than
    /// <c>http</c> and <c>https</c>, fragments, spaces and control characters. Bytes above 0x7F pass in path and query, since curl sends them.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> target, bool isOptions, out RequestTarget parsed)
    {
        parsed = default;
        if (target.IsEmpty || target.ContainsAnyInRange((byte)0, (byte)' ') || target.ContainsAny((byte)'#', Delete))
            return false;

        if (target[0] == '/')
        {
            parsed = new(default, target);
            return true;
        }

        if (isOptions && target is [(byte)'*'])
        {
            parsed = new(default, target);
            return true;
        }

        var scheme = target.IndexOf("://"u8);
        if (scheme < 0 || !(Ascii.EqualsIgnoreCase(target[..scheme], "http"u8) || Ascii.EqualsIgnoreCase(target[..scheme], "https"u8)))
            return false;

        var rest = target[(scheme + 3)..];
        var end = rest.IndexOfAny((byte)'/', (byte)'?');
        var authority = end < 0 ? rest : rest[..end];
        if (authority.IsEmpty || !HostField.IsValid(authority))
            return false;

        parsed = new(authority, end < 0 ? default : rest[end..]);
        return true;
    }
}
