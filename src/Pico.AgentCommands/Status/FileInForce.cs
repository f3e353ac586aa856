using Pico.Agent.Local;
using Pico.AgentCommands.Installing;
using Pico.Configuration.Loading;
using Pico.Options.Files;

namespace Pico.AgentCommands.Status;

/// <summary>An agent reads its configuration once. This finds out whether a file is still the one that it has read.</summary>
internal static class FileInForce
{
    /// <summary>The digest of the file that an installed agent runs with; null if that is not known.</summary>
    public static string? DigestOf(InstalledAgent agent, AgentState state) =>
        // An agent of 0.2.0 does not tell, but systemd still has the copy that it has handed over.
        state.Config?.Digest ?? ReadDigest(agent.ConfigInForce);

    /// <summary>Says that the agent's file has changed since its start, and how to apply it; null if it has not, or that is not known.</summary>
    /// <param name="agent">The installed agent; null for one that <c>install</c> has not set up.</param>
    /// <param name="state">What it says of itself.</param>
    public static string? FindDifference(InstalledAgent? agent, AgentState state)
    {
        var (file, digest) = agent is null ? (state.Config?.File, state.Config?.Digest) : (agent.Config, DigestOf(agent, state));
        if (file is null || digest is null || ReadDigest(file) is not { } current || current == digest)
            return null;
        return $"{file} has changed since the agent's start, and is NOT IN FORCE. {(agent is null ? "Restart the agent" : HowToApply(agent, file))}";
    }

    /// <summary>What puts <paramref name="file"/> in force for an installed agent.</summary>
    public static string HowToApply(InstalledAgent agent, string file) => $"To apply it: {agent.CommandLine($"install {file}")}";

    private static string? ReadDigest(string path)
    {
        try
        {
            // A pipe has no length. It gives its content once, and a second reader would wait.
            var file = File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path);
            return file is FileInfo { Exists: true, Length: > 0 } ? ConfigDigest.Of(InputFile.ReadBytes(path, YamlText.MaxSize)) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
