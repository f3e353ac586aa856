using System.Text.Json;
using Pico.Cli.Settings;
using Pico.Cli.Tokens;
using Pico.Configuration.Commands;
using Pico.Core.Files;
using Pico.Server.Auth.Inspecting;

namespace Pico.Cli.Verbs;

/// <summary><c>pico token inspect</c>: what a token is, and why a server refuses it.</summary>
internal static class TokenInspectVerb
{
    // Far more than a server takes; what is longer is told apart from a token anyway.
    private const int MaxLength = 2 * 1024 * 1024;

    public static Verb Create() => new Verb<TokenInspectSettings>(
        new VerbText
        {
            Name = "inspect",
            Summary = "Show a token's expiry, permissions and any reasons for rejection.",
            Details =
                "Shows a token's validity, expiry and permissions and, with --key, the key that verifies it. Never prints the token. Exit "
                + "code: 0 if the checks pass, 1 if a server would reject the token, 2 for invalid usage or an invalid key file. "
                + "Other local users can see arguments, so use --file or standard input in production.",
            Examples =
            [
                ("Verify an agent's token with the servers' keys", "pico token inspect --file agent.token --key keys/pico.pub"),
                ("Would a server with these options accept the token?", "pico token inspect --file agent.token --key keys/pico.pub --issuer https://ci.example.com --audience pico"),
                ("From a pipe", "kubectl get secret pico-agent -o jsonpath='{.data.token}' | base64 -d | pico token inspect -"),
                ("In a script: check that the token is valid for another hour", "pico token inspect --file agent.token --output json | jq -e '(.expires | fromdateiso8601) > now + 3600'"),
            ],
            Docs = TokenVerb.Docs,
        },
        () => TokenInspectSettings.Definitions,
        RunAsync)
        .Argument("token", TokenInspectSettings.TokenType, s => s.Token, (s, v) => s.Token = v, "The token, or '-' for standard input.", required: false);

    private static async Task<int> RunAsync(TokenInspectSettings settings, VerbContext context)
    {
        if (settings.Token.Length > 0 == settings.File.Length > 0)
            return context.Fail("specify the token in exactly one way: as an argument, on standard input ('-'), or with --file", ExitCode.Usage);
        if (settings.Token != "-" && File.Exists(settings.Token))
            return context.Fail(
                $"{settings.Token} is a file, but the argument must be the token itself; did you mean --file {settings.Token}?", ExitCode.Usage);
        TokenReport report;
        try
        {
            var token = settings.File.Length > 0 ? InputFile.Decode(InputFile.ReadBytes(settings.File))
                : settings.Token == "-" ? await ReadAsync(Console.In, context.Stopping)
                : settings.Token;
            report = await TokenInspector.InspectAsync(TokenFile.Unwrap(token), settings.Rules, [.. settings.Keys.Select(InspectionKey.Read)], TimeProvider.System, context.Stopping);
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            return context.Fail(e.Message, ExitCode.Usage);
        }

        if (settings.Json)
            context.Out.WriteLine(JsonSerializer.Serialize(report, TokenReportJson.Default.TokenReport));
        else
            TokenText.Write(context.Out, report, TimeProvider.System.GetUtcNow().UtcDateTime);
        return report.Valid ? ExitCode.Clean : ExitCode.Failure;
    }

    private static async Task<string> ReadAsync(TextReader reader, CancellationToken cancellationToken)
    {
        using (reader)
        {
            var buffer = new char[MaxLength];
            return new string(buffer, 0, await reader.ReadBlockAsync(buffer, cancellationToken));
        }
    }
}
