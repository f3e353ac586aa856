using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Pico.Core.Net;

/// <summary>Names of hosts as they go over the wire: people may write <c>bücher.example</c>, but DNS, TLS and the <c>Host</c> field know ASCII only (RFC 5890).</summary>
public static class HostName
{
    /// <summary>The ASCII form of a name, <c>xn--bcher-kva.example</c>; what is ASCII already, or no name, stays as it is.</summary>
    public static string ToAscii(string host) => !Ascii.IsValid(host) && TryParseUrl("http://" + host, out var url) ? url.IdnHost : host;

    /// <summary>True for an IP address, and for a name that has an ASCII form.</summary>
    public static bool IsValid(string host) => Uri.CheckHostName(host) != UriHostNameType.Unknown && Ascii.IsValid(ToAscii(host));

    /// <summary>Parses an absolute URL. False also if its host has no ASCII form, for which <see cref="Uri.IdnHost"/> would throw later.</summary>
    public static bool TryParseUrl(string? text, [NotNullWhen(true)] out Uri? url)
    {
        url = Uri.TryCreate(text, UriKind.Absolute, out var parsed) && HasAsciiForm(parsed) ? parsed : null;
        return url is not null;
    }

    /// <summary>The host of <paramref name="url"/> in ASCII, IPv6 in brackets and without a zone, which means something on this machine only.</summary>
    public static string Of(Uri url)
    {
        ArgumentNullException.ThrowIfNull(url);
        return url.HostNameType == UriHostNameType.IPv6 ? url.Host : url.IdnHost;
    }

    /// <summary>The value of the <c>Host</c> field for <paramref name="url"/> (RFC 9110, section 7.2): the port only if it is not the scheme's.</summary>
    public static string Authority(Uri url) => url is { IsDefaultPort: true } ? Of(url) : $"{Of(url)}:{url?.Port}";

    /// <summary>False if the host of <paramref name="url"/> breaks the rules for international names, such as those for mixed directions of writing.</summary>
    public static bool HasAsciiForm(Uri url)
    {
        ArgumentNullException.ThrowIfNull(url);
        try
        {
            _ = url.IdnHost;
            return true;
        }
        catch (UriFormatException)
        {
            return false;
        }
    }
}
