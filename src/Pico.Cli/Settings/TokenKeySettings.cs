using Pico.Options.Definitions;
using Pico.Options.Types;
using Pico.Server.Auth;

namespace Pico.Cli.Settings;

/// <summary>Everything that can be set on <c>pico token key</c>.</summary>
internal sealed class TokenKeySettings
{
    public static OptionSet<TokenKeySettings> Definitions { get; } = new OptionSet<TokenKeySettings>()
        .Add(
            "algorithm", TokenAuthDefinitions.Algorithm, s => s.Algorithm, (s, v) => s.Algorithm = v,
            "Signing algorithm. HS algorithms create a shared secret; RS and ES create RSA and EC key pairs.")
        .Add("out", TokenTypes.NewFile, s => s.Out, (s, v) => s.Out = v, "Output directory, created if missing.")
        .Add(
            "name", OptionTypes.Matching("name", "a file name without a directory", t => t.Length > 0 && t == Path.GetFileName(t) && t[0] != '.'),
            s => s.Name, (s, v) => s.Name = v,
            "Base name of the files: NAME.key (private), NAME.pub and NAME.jwks, or NAME.secret.")
        .Add("kid", OptionTypes.AnyText, s => s.KeyId, (s, v) => s.KeyId = v, "The key's ID in the JSON Web Key Set.", defaultText: "the thumbprint (RFC 7638)")
        .Add("force", OptionTypes.Switch, s => s.Force, (s, v) => s.Force = v, "Overwrite existing files. Tokens signed by the old key are then refused.")
        .Add("output", TokenTypes.Output, s => s.Json, (s, v) => s.Json = v, "Output format: one path per line, or JSON.");

    public string Algorithm { get; set; } = "ES256";

    public string Out { get; set; } = ".";

    public string Name { get; set; } = "pico";

    public string KeyId { get; set; } = "";

    public bool Force { get; set; }

    public bool Json { get; set; }
}
