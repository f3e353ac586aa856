using Pico.Core.Net;
using Pico.Options.Definitions;
using Pico.Server.Auth.Claims;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Auth.Issuers;

/// <summary>Checks issuers without opening a file.</summary>
internal static class IssuerRules
{
    /// <summary>The most characters in an issuer's name.</summary>
    public const int MaxNameLength = 63;

    private const int MaxIssuers = 1000;

    /// <summary>True if a rule for <paramref name="name"/> can apply to some namespace.</summary>
    public static bool IsNamespace(string name) => name == "*" || (EndpointId.IsValid(name) && !name.Any(char.IsUpper));

    /// <summary>Adds what is wrong to <paramref name="errors"/>.</summary>
    public static void Check(IReadOnlyList<IssuerOptions> issuers, string key, List<OptionError> errors)
    {
        if (issuers.Count > MaxIssuers)
            errors.Add(new(key, $"{issuers.Count} issuers", $"at most {MaxIssuers}; use PicoWorkloadClusters for more clusters"));
        foreach (var same in issuers.GroupBy(i => i.Name, StringComparer.Ordinal).Where(g => g.Count() > 1))
            errors.Add(new(key, same.Key, "a unique name for each issuer"));
        foreach (var issuer in issuers)
        {
            var prefix = $"{key}[{issuer.Name}]";
            // The URL of an issuer's keys may have a user name and a password, which are nobody's to see.
            errors.AddRange(TokenAuthDefinitions.Of(prefix, "agents").Check(issuer.Tokens).Where(e => e.Key != $"{prefix}.jwks-url"));
            if (issuer.Tokens.JwksUrl.Length > 0 && !(HostName.TryParseUrl(issuer.Tokens.JwksUrl, out var url) && url.Scheme is "https" or "http"))
                errors.Add(new($"{prefix}.jwks-url", "(not shown)", "a URL that begins with https:// or http://"));
            TokenAuthRules.Check(issuer.Tokens, prefix, errors, hasOtherKeys: true);
            if (!issuer.Tokens.IsEnabled && !issuer.HasPlatformKeys)
            {
                errors.Add(new(
                    key, issuer.Name, "an issuer with verification keys (set 'jwks-file', 'jwks-url', 'public-key-files' or 'kubernetes-keys: true')"));
            }

            if (issuer.IsLocal && issuer.Namespaces.Count > 0)
            {
                errors.Add(new(
                    key, issuer.Name,
                    "an issuer for either this cluster ('local' or 'kubernetes-keys', "
                    + "where PicoEndpoints decide ownership) or another cluster ('namespaces'), but not both"));
            }

            foreach (var (name, endpoints) in issuer.Namespaces)
            {
                if (!EndpointPatterns.TryParse([.. endpoints], out _, out var wrong))
                    errors.Add(new(key, $"{issuer.Name}, namespace {name}", wrong));
            }
        }
    }
}
