using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Auth;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico token inspect</c>.</summary>
internal sealed class TokenInspectSettings
{
    public static OptionType<string> TokenType { get; } = OptionTypes.Matching("token", "a token, or - for standard input", t => t.Length > 0);

    public static OptionSet<TokenInspectSettings> Definitions { get; } = new OptionSet<TokenInspectSettings>()
        .Add("file", OptionTypes.ExistingFile, s => s.File, (s, v) => s.File = v, "Read the token from this file.")
        .Add(
            "key", OptionTypes.List(OptionTypes.ExistingFile), s => s.Keys, (s, v) => s.Keys = v,
            "Files for verifying the signature: PEM keys or certificates, JSON Web Key Sets or shared secrets.")
        .Add("issuer", OptionTypes.AnyText, s => s.Rules.Issuer, (s, v) => s.Rules.Issuer = v, "Required issuer (iss).")
        .Add("audience", OptionTypes.AnyText, s => s.Rules.Audience, (s, v) => s.Rules.Audience = v, "Required audience (aud).")
        .Add("clock-skew", TokenAuthDefinitions.ClockSkew, s => s.Rules.ClockSkew, (s, v) => s.Rules.ClockSkew = v, "Clock skew that the server tolerates.")
        .Add(
            "require-endpoints", OptionTypes.Switch, s => s.Rules.RequireEndpoints == true, (s, v) => s.Rules.RequireEndpoints = v,
            "Treat tokens without the pico.endpoints claim as granting no access.")
        .Add("output", OptionTypes.Choice<bool>(("text", false), ("json", true)), s => s.Json, (s, v) => s.Json = v, "Output format.");

    public string Token { get; set; } = "";

    public string File { get; set; } = "";

    public IReadOnlyList<string> Keys { get; set; } = [];

    public TokenAuthOptions Rules { get; } = new();

    public bool Json { get; set; }
}
