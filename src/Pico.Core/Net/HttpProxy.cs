using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Pico.Core.Net;

/// <summary>
/// A proxy as people give it: <c>http://[user:password@]host[:port]</c>, or <c>https://</c>, or SOCKS. Without a scheme it is <c>http</c>.
/// User and password may be percent-encoded, but only a <c>%</c> needs it.
/// </summary>
public sealed class HttpProxy
{
    private HttpProxy(Uri address, string? credentials)
    {
        Address = address;
        if (credentials is not { Length: > 0 })
            return;
        var parts = credentials.Split(':', 2);
        Login = (Uri.UnescapeDataString(parts[0]), parts.Length > 1 ? Uri.UnescapeDataString(parts[1]) : "");
    }

    /// <summary>Scheme, host and port; nothing secret.</summary>
    public Uri Address { get; }

    /// <summary>True for a SOCKS proxy, which only the framework's HTTP client can use.</summary>
    public bool IsSocks => Address.Scheme is not ("http" or "https");

    /// <summary>The value of <c>Proxy-Authorization</c> (RFC 7617); null if the URL has no user.</summary>
    public string? Authorization => Login is var (user, password) ? "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}")) : null;

    /// <summary>User and password; null if the URL has none.</summary>
    internal (string User, string Password)? Login { get; }

    /// <summary>Parses a proxy URL. The error quotes nothing of <paramref name="text"/>.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out HttpProxy? proxy, [NotNullWhen(false)] out string? error)
    {
        ArgumentNullException.ThrowIfNull(text);
        (proxy, error) = (null, null);
        var (scheme, credentials, location) = UrlText.Split(text.Trim());
        if (!HostName.TryParseUrl(Known(scheme) + location, out var url) || !IsProxyScheme(url.Scheme) || url.Host.Length == 0)
            error = "not a valid HTTP proxy URL: use http://host:port or https://host:port, with user:password@ before the host if required";
        else if (url.AbsolutePath != "/" || url.Query.Length > 0 || url.Fragment.Length > 0)
            error = "the proxy URL has a path, query or fragment: specify scheme, host and port only. A PAC file is not supported: use the proxy that it names";
        else
            proxy = new HttpProxy(url, credentials);
        return proxy is not null;
    }

    /// <inheritdoc/>
    public override string ToString() => Address.GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped);

    private static bool IsProxyScheme(string scheme) => scheme is "http" or "https" or "socks4" or "socks4a" or "socks5";

    // The framework's socks5 lets the proxy resolve names, which curl calls socks5h.
    private static string Known(string scheme) => scheme switch
    {
        "" => "http://",
        "socks5h://" => "socks5://",
        _ => scheme,
    };
}
