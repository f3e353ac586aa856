using Pico.Agent.Dialing;
using Pico.Configuration.Loading;
using Pico.Core;

namespace Pico.AgentCommands.Installing;

/// <summary>A configuration file that is installed, or is about to be installed or checked.</summary>
/// <param name="Path">The file's path.</param>
/// <param name="Settings">The parsed settings.</param>
/// <param name="Agent">The agent that it is for; null if the file's name is no agent's name.</param>
internal sealed record AgentConfig(string Path, AgentSettings Settings, InstalledAgent? Agent)
{
    /// <summary>True if <see cref="Settings"/> may lack something, because the file has a mistake or cannot be read.</summary>
    public bool HasMistakes { get; private init; }

    /// <summary>The path of the secret that <c>install</c> generated for this agent name and these servers; null if there is none.</summary>
    public string? MadeSecret => Agent?.SecretFor(Settings.Agent.Servers) is { } path && File.Exists(path) ? path : null;

    /// <summary>The file from which the agent reads its secret; null if there is none.</summary>
    public NamedFile? SecretFile =>
        (Settings.HasCredential ? Settings.Agent.TokenFile : MadeSecret) is [_, ..] path ? new(NamedFile.TokenFile, path, FileUse.Sent) : null;

    /// <summary>All files to which the configuration gives access.</summary>
    public IEnumerable<NamedFile> Files => NamedFile.ListIn(Settings).Union(SecretFile is { } secret ? [secret] : []);

    /// <summary>Reads <paramref name="path"/> as a file of <paramref name="agent"/>.</summary>
    public static AgentConfig Read(InstalledAgent agent, string path) =>
        new(path, OptionsFile.Read(AgentSettings.Definitions, path, out var mistakes), agent) { HasMistakes = mistakes.Count > 0 };

    /// <summary>The file that <paramref name="agent"/> runs with, or else would start with.</summary>
    public static AgentConfig InForce(InstalledAgent agent) => Read(agent, File.Exists(agent.ConfigInForce) ? agent.ConfigInForce : agent.Config);

    /// <summary>The secret with which the agent logs in; null if it has none that can be read. It must stay on this machine.</summary>
    public string? ReadSecret()
    {
        try
        {
            return SecretFile is { } file ? new TokenSource(file.Path).Read() : Settings.Agent.Token is [_, ..] token ? token : null;
        }
        catch (IOException)
        {
            return null;
        }
    }
}
