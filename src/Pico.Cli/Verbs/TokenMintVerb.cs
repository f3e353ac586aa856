using System.Text.Json.Nodes;
using Pico.Cli.Settings;
using Pico.Cli.Tokens;
using Pico.Configuration.Commands;
using Pico.Core.Files;
using Pico.Server.Auth.Minting;

namespace Pico.Cli.Verbs;

/// <summary><c>pico token mint</c>: a new token.</summary>
internal static class TokenMintVerb
{
    /// <summary>The longest password of SOCKS5 (RFC 1929).</summary>
    private const int MaxPasswordLength = 255;

    public static Verb Create() => new Verb<TokenMintSettings>(
        new VerbText
        {
            Name = "mint",
            Summary = "Create a signed token.",
            Details =
                "Signs a token with a private key or shared secret and verifies it as a server would. Prints the token on standard output "
                + "and its permissions on standard error.",
            Examples =
            [
                ("For an agent: one endpoint and a prefix, for a day", "pico token mint --key keys/pico.key --endpoints 'orders,team-a-*' --expires 24h --out agent.token"),
                ("Renew the token of a running agent", "pico token mint --key keys/pico.key --endpoints 'orders,team-a-*' --out agent.token --force"),
                ("For a SOCKS5 client", "pico token mint --key keys/clients.key --endpoints acme-net --subject job-42 --expires 1h --short"),
                ("For an operator, where the admin port requires tokens",
                    "curl -H \"Authorization: Bearer $(pico token mint --key keys/admin.key --endpoints '*' --expires 5m)\" localhost:8003/status"),
                ("For servers that require an issuer and an audience",
                    "pico token mint --key keys/pico.key --endpoints orders --issuer https://ci.example.com --audience pico --subject ci"),
            ],
            Docs = TokenVerb.Docs,
        },
        () => TokenMintSettings.Definitions,
        RunAsync);

    private static async Task<int> RunAsync(TokenMintSettings settings, VerbContext context)
    {
        MintedToken minted;
        try
        {
            if (settings.Out.Length > 0)
                SigningKeyFile.ThrowIfExists(settings.Out, settings.Force);
            using var key = SigningKey.Parse(InputFile.ReadBytes(settings.Key));
            minted = await TokenMinter.MintAsync(key, Request(settings), TimeProvider.System, context.Stopping);
            if (settings.IsShort && minted.Token.Length > MaxPasswordLength)
                return context.Fail(DoesNotFit(minted), ExitCode.Usage);
            if (settings.Out.Length > 0)
                await SigningKeyFile.WriteAsync(settings.Out, minted.Token + "\n", isSecret: true, settings.Force, context.Warn, context.Stopping);
        }
        catch (FileTooLargeException e)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }
        catch (FormatException e)
        {
            return context.Fail($"{settings.Key}: {e.Message}", ExitCode.Usage);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return context.Fail(e.Message);
        }

        var expires = minted.Expires is { } end ? ConsoleText.Time(end) : null;
        if (settings.Json)
            context.Out.WriteLine(Document(settings, minted).ToJsonString());
        else
            context.Out.WriteLine(settings.Out.Length > 0 ? settings.Out : minted.Token);
        context.Error.WriteLine($"{minted.Algorithm}, {(expires is null ? "never expires" : $"valid until {expires}")}, permits {minted.Permits}");
        if (settings.IsShort && FindRefusalAtClientProxy(settings.Endpoints) is { } refusal)
            context.Warn(refusal);
        return ExitCode.Clean;
    }

    private static string? FindRefusalAtClientProxy(IReadOnlyList<string> endpoints)
    {
        const string Rule = "the proxy only allows endpoints whose full ID is listed in --endpoints, such as acme-net";
        var prefixes = endpoints.Where(pattern => pattern.EndsWith('*')).ToArray();
        return prefixes.Length == endpoints.Count ? $"the SOCKS5 and HTTP proxy will reject this token: {Rule}"
            : prefixes.Length > 0 ? $"{string.Join(", ", prefixes)} has no effect on the SOCKS5 and HTTP proxy: {Rule}"
            : null;
    }

    private static string DoesNotFit(MintedToken minted) =>
        $"the token would be {minted.Token.Length} bytes, but a SOCKS5 password is limited to {MaxPasswordLength}. "
        + (minted.Algorithm is "ES256" or "HS256" ? "Shorten its subject or other claims" : "Use an ES256 key, whose signature is shorter")
        + ", or omit --short and use HTTP CONNECT instead of SOCKS5";

    private static TokenRequest Request(TokenMintSettings settings) => new()
    {
        Algorithm = settings.Algorithm,
        Endpoints = settings.Endpoints,
        Lifetime = settings.Lifetime > TimeSpan.Zero ? settings.Lifetime : null,
        CutOff = settings.CutOff,
        IsShort = settings.IsShort,
        Subject = settings.Subject,
        Issuer = settings.Issuer,
        Audience = settings.Audience,
        KeyId = settings.KeyId,
        MaxStreams = settings.MaxStreams > 0 ? settings.MaxStreams : null,
        RateLimit = settings.RateLimit > 0 ? settings.RateLimit : null,
    };

    // The token stands either in the file or here.
    private static JsonObject Document(TokenMintSettings settings, MintedToken minted) => new()
    {
        [settings.Out.Length > 0 ? "file" : "token"] = settings.Out.Length > 0 ? settings.Out : minted.Token,
        ["algorithm"] = minted.Algorithm,
        ["expires"] = minted.Expires,
        ["permits"] = minted.Permits,
    };
}
