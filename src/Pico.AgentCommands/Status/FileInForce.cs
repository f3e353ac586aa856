using Pico.Agent.Local;
using Pico.AgentCommands.Installing;
using Pico.Configuration.Commands;
using Pico.Configuration.Loading;
using Pico.Core.Files;

namespace Pico.AgentCommands.Status;

/// <summary>Detects whether a configuration file has changed since the agent read it, which happens only at startup.</summary>
internal static class FileInForce
{
    /// <summary>Returns a message that the configuration file has changed since startup, and how to apply it. Returns null if no change is known.</summary>
    /// <param name="agent">The installed agent; null for one that <c>install</c> has not set up.</param>
    /// <param name="state">The agent's status report.</param>
    public static string? FindDifference(InstalledAgent? agent, AgentState state)
    {
        var (file, digest) = (agent?.Config ?? state.Config?.File, state.Config?.Digest);
        if (file is null || digest is null || ReadDigest(file) is not { } current || current == digest)
            return null;
        return $"{file} has changed since the agent started, and is NOT IN EFFECT. {(agent is null ? "Restart the agent" : HowToApply(agent, file))}";
    }

    /// <summary>Returns the instruction for applying <paramref name="file"/> to an installed agent.</summary>
    public static string HowToApply(InstalledAgent agent, string file) => $"To apply it: {agent.CommandLine($"install {ShellArgument.Quote(file)}")}";

    private static string? ReadDigest(string path)
    {
        try
        {
            // The length check skips pipes, which can be read only once and would block a second reader.
            var file = File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path);
            return file is FileInfo { Exists: true, Length: > 0 } ? ConfigDigest.Of(InputFile.ReadBytes(path, YamlText.MaxSize)) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
