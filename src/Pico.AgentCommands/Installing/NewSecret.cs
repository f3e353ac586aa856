using System.Text;
using Pico.Configuration.Loading;
using Pico.Core.Customers;
using Pico.Core.Files;

namespace Pico.AgentCommands.Installing;

/// <summary>A file with only a secret, as <c>pico invite --new-secret</c> writes it. Installing it changes the <c>token</c>, and nothing else.</summary>
internal static class NewSecret
{
    /// <summary>Returns the secret in <paramref name="file"/>, which may be malformed, or null if the file is not a secret file.</summary>
    public static string? Find(byte[] file) => TokenFile.Unwrap(InputFile.Decode(file)) is var text && CustomerSecret.HasPrefix(text) ? text : null;

    /// <summary>Why <paramref name="secret"/> cannot take the place of the token of <paramref name="installed"/>; null if it can.</summary>
    public static string? FindProblem(string secret, AgentSettings installed, byte[] config) => installed.Agent switch
    {
        _ when !CustomerSecret.IsWellFormed(secret) => CustomerSecret.Damaged,
        { TokenFile: [_, ..] path } => $"the agent reads its secret from {path}: put the new one there, and restart the service",
        { Token: "" } => "the agent uses a secret generated on this machine, and does not need one from the vendor",
        _ when !ChangesOnlyToken(config, installed, secret) => "the installed token is not a plain value in the configuration file: replace it manually",
        _ => null,
    };

    /// <summary>Returns <paramref name="config"/> with each occurrence of <paramref name="token"/> replaced by <paramref name="secret"/>.</summary>
    public static byte[] Replace(byte[] config, string token, string secret) =>
        Encoding.UTF8.GetBytes(InputFile.Decode(config).Replace(token, secret, StringComparison.Ordinal));

    // The vendor chose the old token too. If its text also occurs elsewhere in the file, the replacement could change other options.
    private static bool ChangesOnlyToken(byte[] config, AgentSettings installed, string secret)
    {
        var next = OptionsFile.Read(AgentSettings.Definitions, "config", out var mistakes, Replace(config, installed.Agent.Token, secret));
        return mistakes.Count == 0 && next.Agent.Token == secret
            && OptionsFile.Compare(AgentSettings.Definitions, installed, next).All(option => option.Name == "token");
    }
}
