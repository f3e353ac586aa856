using System.Text;
using Pico.Server.Proxy.Wire;

namespace Pico.Server.Proxy.Rewriting;

/// <summary>Corrects the attribute <c>Domain</c> of a Set-Cookie. A browser drops a cookie whose domain does not cover its URL (RFC 6265 5.3).</summary>
internal static class CookieDomain
{
    private const string Name = "Domain";

    /// <summary>False if <paramref name="cookie"/> surely has no such attribute. Allocates nothing.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> cookie)
    {
        foreach (var range in cookie.Split((byte)';'))
        {
            var part = HttpChars.Trim(cookie[range]);
            if (part.Length > Name.Length && Ascii.EqualsIgnoreCase(part[..Name.Length], Name))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Removes each domain that covers the service's host, but not the client's. The cookie then belongs to the client's host alone,
    /// so it never reaches another endpoint's name.
    /// </summary>
    public static string Correct(string cookie, ReadOnlySpan<char> serviceHost, ReadOnlySpan<char> clientHost)
    {
        var parts = cookie.Split(';');
        var kept = new List<string> { parts[0] };
        foreach (var attribute in parts.AsSpan(1))
        {
            if (Read(attribute) is not { } domain || !Covers(domain, serviceHost) || Covers(domain, clientHost))
                kept.Add(attribute);
        }

        return string.Join(';', kept);
    }

    private static string? Read(string attribute) =>
        attribute.Split('=', 2, StringSplitOptions.TrimEntries) is [var name, var value] && name.Equals(Name, StringComparison.OrdinalIgnoreCase)
            ? value.TrimStart('.')
            : null;

    private static bool Covers(string domain, ReadOnlySpan<char> host) =>
        host.EndsWith(domain, StringComparison.OrdinalIgnoreCase) && (host.Length == domain.Length || host[^(domain.Length + 1)] == '.');
}
