using System.Text;
using Pico.Server.Upstreams.Pooling;

namespace Pico.Server.Proxy.Wire;

/// <summary>
/// The schemes that authenticate a connection and not a request (RFC 4559, MS-NTHT): what comes on such a connection later is answered as its first user. They are Windows' own.
/// </summary>
internal static class ConnectionAuthentication
{
    /// <summary>True if <paramref name="credentials"/>, the value of Authorization or Proxy-Authorization, authenticate the connection.</summary>
    public static bool IsIn(ReadOnlySpan<byte> credentials)
    {
        var end = credentials.IndexOfAny((byte)' ', (byte)'\t');
        return IsScheme(end < 0 ? credentials : credentials[..end]);
    }

    /// <summary>What the response with <paramref name="status"/> offers in WWW-Authenticate and Proxy-Authenticate.</summary>
    public static AuthenticationOffer OfferIn(int status, ReadOnlySpan<byte> head, ReadOnlySpan<HeaderField> fields)
    {
        var offer = AuthenticationOffer.None;
        if (status is not (401 or 407))
            return offer;
        foreach (ref readonly var field in fields)
        {
            var name = field.Name(head);
            if (!Ascii.EqualsIgnoreCase(name, "www-authenticate"u8) && !Ascii.EqualsIgnoreCase(name, "proxy-authenticate"u8))
                continue;
            var found = OfferIn(field.Value(head));
            if (found > offer)
                offer = found;
        }

        return offer;
    }

    /// <summary>
    /// What one field offers. It is a list of challenges, whose parameters are divided by commas too (RFC 9110 11.6.1): a scheme is what stands before a
    /// space or alone, and quoted text is none.
    /// </summary>
    private static AuthenticationOffer OfferIn(ReadOnlySpan<byte> challenges)
    {
        var offer = AuthenticationOffer.None;
        while (!challenges.IsEmpty)
        {
            var item = HttpChars.Trim(TakeItem(ref challenges));
            var end = item.IndexOfAny((byte)' ', (byte)'\t');
            if (!IsScheme(end < 0 ? item : item[..end]))
                continue;
            if (end >= 0)
                return AuthenticationOffer.Step;
            offer = AuthenticationOffer.Scheme;
        }

        return offer;
    }

    private static ReadOnlySpan<byte> TakeItem(ref ReadOnlySpan<byte> list)
    {
        var quoted = false;
        for (var i = 0; i < list.Length; i++)
        {
            if (quoted && list[i] == '\\')
                i++;
            else if (list[i] == '"')
                quoted = !quoted;
            else if (list[i] == ',' && !quoted)
            {
                var item = list[..i];
                list = list[(i + 1)..];
                return item;
            }
        }

        var last = list;
        list = default;
        return last;
    }

    private static bool IsScheme(ReadOnlySpan<byte> name) => name.Length switch
    {
        4 => Ascii.EqualsIgnoreCase(name, "ntlm"u8),
        5 => Ascii.EqualsIgnoreCase(name, "nego2"u8),
        7 => Ascii.EqualsIgnoreCase(name, "credssp"u8),
        8 => Ascii.EqualsIgnoreCase(name, "kerberos"u8),
        9 => Ascii.EqualsIgnoreCase(name, "negotiate"u8),
        _ => false,
    };
}
