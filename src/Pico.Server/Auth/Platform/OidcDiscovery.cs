using System.Text.Json;
using Pico.Core.Net;

namespace Pico.Server.Auth.Platform;

/// <summary>The rules of OpenID Connect Discovery 1.0, section 4, without I/O. What breaks them throws a <see cref="FormatException"/>.</summary>
internal static class OidcDiscovery
{
    /// <summary>Where <paramref name="issuer"/> publishes its discovery document.</summary>
    public static string AddressOf(string issuer) => $"{issuer.TrimEnd('/')}/.well-known/openid-configuration";

    /// <summary>Parses an HTTPS URL without credentials. <paramref name="subject"/> names it in the error.</summary>
    public static Uri ParseHttps(string? text, string subject) =>
        HostName.TryParseUrl(text, out var url) && url is { Scheme: "https", UserInfo: "" }
            ? url
            : throw new FormatException($"{subject} must be an https:// URL without a user name or password");

    /// <summary>The URL of the key set in a discovery document, which must belong to exactly <paramref name="issuer"/>.</summary>
    public static Uri ReadKeysUrl(string document, string issuer)
    {
        var (named, keys) = ReadMembers(document);
        return named == issuer
            ? ParseHttps(keys, "the document's 'jwks_uri'")
            : throw new FormatException($"the document's 'issuer' is '{TokenVerifier.Cut(named ?? "")}'; expected '{issuer}'");
    }

    private static (string? Issuer, string? Keys) ReadMembers(string document)
    {
        try
        {
            var root = JsonElement.Parse(document);
            return (Text("issuer"), Text("jwks_uri"));

            string? Text(string name) => root.TryGetProperty(name, out var value) ? value.GetString() : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            throw new FormatException("the response is not a discovery document; expected a JSON object with the strings 'issuer' and 'jwks_uri'", e);
        }
    }
}
