using System.Diagnostics.CodeAnalysis;
using Pico.Core.Net;

namespace Pico.Agent.Dialing;

/// <summary>
/// A server as people give it: <c>ws://host:8001</c>, <c>wss://</c>, <c>http://</c> or <c>https://</c>, a path kept as a prefix. Without a port it is the
/// scheme's, 80 or 443.
/// </summary>
internal static class ServerUrl
{
    /// <summary>Gives the URL with scheme <c>ws</c> or <c>wss</c>, or what is wrong with it in words.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out Uri? url, [NotNullWhen(false)] out string? error)
    {
        ArgumentNullException.ThrowIfNull(text);
        error = null;
        if (!HostName.TryParseUrl(text, out url) || Scheme(url) is not { } scheme || url.Host.Length == 0)
            error = $"\"{UrlText.HideSecrets(text)}\" is not a valid server URL: use ws://host:port or wss://host:port.";
        else if (HasUser(text, url) || url.Query.Length > 0 || url.Fragment.Length > 0)
            error = $"\"{UrlText.HideSecrets(text)}\" must not contain a username, query or fragment. "
                + "Put credentials in the token file. If the path contains @, encode it as %40.";
        else
        {
            url = new UriBuilder(url) { Scheme = scheme, Port = url.Port }.Uri;
            return true;
        }

        url = null;
        return false;
    }

    // In ws://ann:123/x@host, a user and a password look like a host, a port and a path. A segment such as /@acme is a path.
    private static bool HasUser(string text, Uri url) => url.UserInfo.Length > 0 || text.Replace("/@", "/", StringComparison.Ordinal).Contains('@');

    private static string? Scheme(Uri url) => url.Scheme switch
    {
        "ws" or "http" => "ws",
        "wss" or "https" => "wss",
        _ => null,
    };
}
