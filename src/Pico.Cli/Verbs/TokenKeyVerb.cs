using System.Text.Json.Nodes;
using Pico.Cli.Settings;
using Pico.Cli.Tokens;
using Pico.Configuration.Commands;
using Pico.Server.Auth.Minting;

namespace Pico.Cli.Verbs;

/// <summary><c>pico token key</c>: a new key pair or shared secret.</summary>
internal static class TokenKeyVerb
{
    public static Verb Create() => new Verb<TokenKeySettings>(
        new VerbText
        {
            Name = "key",
            Summary = "Create a key pair or shared secret for signing tokens.",
            Details =
                "Creates a signing key and prints the file paths. NAME.key is the private key, readable only by its owner. NAME.pub (PEM) "
                + "and NAME.jwks hold the public key for servers. HS256 to HS512 create the shared secret NAME.secret instead. Existing files "
                + "are kept.",
            Examples =
            [
                ("An EC key pair: keys/pico.key, keys/pico.pub and keys/pico.jwks", "pico token key --out keys"),
                ("An RSA key pair with a name and key ID, for rotation", "pico token key --algorithm RS256 --out keys --name 2027-01 --kid 2027-01"),
                ("A shared secret: keys/pico.secret", "pico token key --algorithm HS256 --out keys"),
            ],
            Docs = TokenVerb.Docs,
        },
        () => TokenKeySettings.Definitions,
        RunAsync);

    private static async Task<int> RunAsync(TokenKeySettings settings, VerbContext context)
    {
        using var key = SigningKey.Generate(settings.Algorithm);
        var path = Path.Combine(settings.Out, settings.Name);
        (string Kind, string Path, string Text, bool IsSecret)[] files = key.IsSecret
            ? [("secret", path + ".secret", key.PrivateText, true)]
            :
            [
                ("privateKey", path + ".key", key.PrivateText, true), ("publicKey", path + ".pub", key.PublicPem + "\n", false),
                ("jwks", path + ".jwks", key.Jwks(settings.KeyId)!, false),
            ];
        try
        {
            foreach (var file in files)
                SigningKeyFile.ThrowIfExists(file.Path, settings.Force, ", or --name for a further key");
            // Before the new key inherits the file's rights: whoever reads it can make any token.
            if (SigningKeyFile.CloseIfPublic(files[0].Path))
                context.Warn($"{files[0].Path} was world-readable; now only its owner can read it");
            foreach (var file in files)
                await SigningKeyFile.WriteAsync(file.Path, file.Text, file.IsSecret, settings.Force, context.Warn, context.Stopping);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return context.Fail(e.Message);
        }

        if (settings.Json)
            context.Out.WriteLine(new JsonObject(files.Select(f => KeyValuePair.Create(f.Kind, (JsonNode?)f.Path)).Prepend(new("algorithm", settings.Algorithm))).ToJsonString());
        foreach (var file in settings.Json ? [] : files)
            context.Out.WriteLine(file.Path);
        var keyFile = ShellArgument.Quote(files[0].Path);
        var option = key.IsSecret ? $"auth.secret-files {keyFile}" : $"auth.public-key-files {ShellArgument.Quote(files[1].Path)}";
        context.Error.WriteLine($"Keep {keyFile} secret: anyone who has it can create tokens.");
        context.Error.WriteLine($"Start the servers with --upstream.{option} if the tokens are for agents, or --proxy.{option} if they are for clients.");
        context.Error.WriteLine($"If they are for the status, use --admin.{option} instead. Each port needs a key of its own.");
        context.Error.WriteLine($"Then create a token with: pico token mint --key {keyFile} --endpoints ID --out FILE");
        return ExitCode.Clean;
    }
}
