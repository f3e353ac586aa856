using Pico.Options.Definitions;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth;

/// <summary>What <see cref="TokenAuthDefinitions"/> cannot say of <see cref="TokenAuthOptions"/>: whether keys are some, and options fit together. No file is opened.</summary>
internal static class TokenAuthRules
{
    /// <summary>Adds what is wrong; <paramref name="prefix"/> is the options' prefix. Secrets are not repeated.</summary>
    public static void Check(TokenAuthOptions options, string prefix, ICollection<OptionError> errors, bool hasOtherKeys = false)
    {
        Try($"{prefix}.secret", "(not shown)", () => options.Secret.Length == 0 ? null : SharedSecret.OfOption(options.Secret, []));
        Try($"{prefix}.public-key", "(PEM text)", () => options.PublicKey.Length == 0 ? null : KeyParser.Pem(options.PublicKey));
        if (!options.HasKeys && !hasOtherKeys && (options.Issuer.Length > 0 || options.Audience.Length > 0 || options.RequireEndpoints))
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
