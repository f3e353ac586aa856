using Pico.Options.Definitions;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth;

/// <summary>What <see cref="TokenAuthDefinitions"/> cannot say of <see cref="TokenAuthOptions"/>: whether keys are some, and options fit together. No file is opened.</summary>
internal static class TokenAuthRules
{
    /// <summary>
    /// Adds an error if a port's own <c>jwks-url</c> would admit the provider's tokens for other applications or tenants.
    /// <paramref name="readsEndpoints"/> is false for a port that ignores the endpoints claim, so that <c>require-endpoints</c> does not protect it.
    /// </summary>
    public static void CheckProvider(TokenAuthOptions options, string prefix, ICollection<OptionError> errors, bool readsEndpoints = true)
    {
        if (options.JwksUrl.Length == 0 || (readsEndpoints && options.RequireEndpoints == true))
            return;
        var alternative = readsEndpoints ? $", or set {prefix}.require-endpoints" : "";
        var reason = $"because {prefix}.jwks-url would otherwise admit tokens for other applications{alternative}";
        if (options.Audience.Length == 0)
            errors.Add(new($"{prefix}.audience", "", $"the audience (aud) of the provider's tokens for Pico, {reason}"));
        if (options.Issuer.Length == 0)
            errors.Add(new($"{prefix}.issuer", "", $"the provider's issuer (iss), {reason}"));
    }

    /// <summary>Adds what is wrong; <paramref name="prefix"/> is the options' prefix. Secrets are not repeated.</summary>
    public static void Check(TokenAuthOptions options, string prefix, ICollection<OptionError> errors, bool hasOtherKeys = false)
    {
        Try($"{prefix}.secret", "(not shown)", () => options.Secret.Length == 0 ? null : SharedSecret.OfOption(options.Secret, []));
        Try($"{prefix}.public-key", "(PEM text)", () => options.PublicKey.Length == 0 ? null : KeyParser.Pem(options.PublicKey));
        var restrictsTokens = options.Issuer.Length > 0 || options.Audience.Length > 0 || options.RequireEndpoints == true;
        if (!options.HasKeys && !hasOtherKeys && restrictsTokens)
        {
            var (name, value) = options switch
            {
                { Issuer.Length: > 0 } => ("issuer", options.Issuer),
                { Audience.Length: > 0 } => ("audience", options.Audience),
                _ => ("require-endpoints", "true"),
            };
            errors.Add(new(
                $"{prefix}.{name}", value,
                $"a verification key to go with this option ({prefix}.secret, {prefix}.public-key or similar); without a key, no token is required"));
        }

        void Try(string key, string shown, Func<object?> parse)
        {
            try
            {
                parse();
            }
            catch (FormatException e)
            {
                errors.Add(new(key, shown, e.Message));
            }
        }
    }
}
