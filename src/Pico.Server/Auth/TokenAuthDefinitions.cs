using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Auth.Keys;

namespace Pico.Server.Auth;

/// <summary>The options of the tokens that a port accepts, the same on every port.</summary>
public static class TokenAuthDefinitions
{
    /// <summary>What tokens are signed with.</summary>
    public static OptionType<string> Algorithm { get; } = OptionTypes.Parsed(
        "algorithm", "HS256, HS384, HS512, RS256, RS384, RS512, ES256, ES384 or ES512 (also spelled RSA256, EC256 …)", TokenAlgorithm.FromOption, a => a);

    /// <summary>How far clocks may differ.</summary>
    public static OptionType<TimeSpan> ClockSkew { get; } = OptionTypes.Duration(TimeSpan.Zero, TimeSpan.FromMinutes(10));

    /// <summary>The options of a port, whose names begin with <paramref name="prefix"/>; <paramref name="who"/> comes there.</summary>
    internal static OptionSet<TokenAuthOptions> Of(string prefix, string who) => new OptionSet<TokenAuthOptions>()
        .Add(
            $"{prefix}.secret", OptionTypes.AnyText, o => o.Secret, (o, v) => o.Secret = v,
            $"Shared secret for {who}' tokens: at least 32 bytes (HS256), 48 (HS384) or 64 (HS512). Setting any key makes tokens mandatory.",
            secret: true)
        .Add(
            $"{prefix}.secret-files", OptionTypes.List(OptionTypes.ExistingFile), o => o.SecretFiles, (o, v) => o.SecretFiles = v,
            "Files with one shared secret each (at least 32 bytes; 48 for HS384, 64 for HS512). List several for rotation. Reloaded on change.")
        .Add(
            $"{prefix}.public-key", OptionTypes.AnyText, o => o.PublicKey, (o, v) => o.PublicKey = v,
            "Public keys (RSA, EC) or certificates as PEM text.")
        .Add(
            $"{prefix}.public-key-files", OptionTypes.List(OptionTypes.ExistingFile), o => o.PublicKeyFiles, (o, v) => o.PublicKeyFiles = v,
            "PEM bundles of certificates or public keys (EC, or RSA with at least 2048 bits). Reloaded on change.")
        .Add(
            $"{prefix}.jwks-file", OptionTypes.ExistingFile, o => o.JwksFile, (o, v) => o.JwksFile = v,
            "JSON Web Key Set file. Reloaded on change.")
        .Add(
            $"{prefix}.jwks-url", OptionTypes.Url("https", "http"), o => o.JwksUrl, (o, v) => o.JwksUrl = v,
            "JSON Web Key Set URL. Needs issuer and audience, or require-endpoints. "
            + "Refetched when a token's key is unknown. Cached keys are used during outages, until the server restarts.")
        .Add(
            $"{prefix}.algorithms", OptionTypes.List(Algorithm), o => o.Algorithms, (o, v) => o.Algorithms = v,
            "Accepted signature algorithms.", defaultText: "all that the keys support")
        .Add(
            $"{prefix}.issuer", OptionTypes.AnyText, o => o.Issuer, (o, v) => o.Issuer = v,
            "Required issuer (iss), if set.")
        .Add(
            $"{prefix}.audience", OptionTypes.AnyText, o => o.Audience, (o, v) => o.Audience = v,
            "Required audience (aud). If unset, a token for an audience other than pico needs a pico claim.")
        .Add(
            $"{prefix}.clock-skew", ClockSkew, o => o.ClockSkew, (o, v) => o.ClockSkew = v,
            "Clock skew tolerated when validating tokens.")
        .Add(
            $"{prefix}.require-endpoints", OptionTypes.OptionalSwitch, o => o.RequireEndpoints, (o, v) => o.RequireEndpoints = v,
            "If true, a token without the exact pico.endpoints claim permits nothing. If false, it permits every endpoint. "
            + "If unset, only tokens of jwks-url need the claim, which may be flat.")
        .Add(
            $"{prefix}.revoked-file", OptionTypes.ExistingFile, o => o.RevokedFile, (o, v) => o.RevokedFile = v,
            "Revoked tokens: one subject, jti, or fingerprint of a token or key per line. Reloaded on change. Revocation closes open connections.");

    /// <summary>The options that only the upstream port has.</summary>
    internal static OptionSet<TokenAuthOptions> OfCustomers { get; } = new OptionSet<TokenAuthOptions>()
        .Add(
            "upstream.auth.customers-file", OptionTypes.ExistingFile, o => o.CustomersFile, (o, v) => o.CustomersFile = v,
            "File of PicoCustomers from 'pico invite'. Makes credentials mandatory. Reloaded on change.");
}
