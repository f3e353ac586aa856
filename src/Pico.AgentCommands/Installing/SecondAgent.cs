using Pico.AgentCommands.Endpoints;
using Pico.Core;

namespace Pico.AgentCommands.Installing;

/// <summary>
/// Detects a vendor's file that is installed under a new name. It would start a second agent, which lacks the first agent's restrictions,
/// and keeps running when the first agent is stopped.
/// </summary>
internal static class SecondAgent
{
    /// <summary>
    /// Lists how access widens if <paramref name="config"/> is installed beside <paramref name="installed"/>.
    /// The list is empty if the two seem to come from different vendors.
    /// </summary>
    /// <param name="config">The file under the new name.</param>
    /// <param name="secret">Its secret; null if it has none, or may not be read yet.</param>
    /// <param name="installed">The configuration in force of another agent.</param>
    /// <param name="now">The time, for <c>until</c>.</param>
    public static IEnumerable<Change> Compare(AgentConfig config, string? secret, AgentConfig installed, DateTimeOffset now)
    {
        if (installed.Agent is not { } first || FindBond(config, secret, installed) is not { } bond)
            return [];
        var second = new Change(Effect.Widens,
            $"a second agent will start alongside {first.Service}, which {bond}. Restricting or stopping the existing agent does not affect the new one");
        var wider =
            from change in installed.HasMistakes ? [] : ConfigChanges.Compare(installed.Settings, config.Settings, now)
            where change.Effect == Effect.Widens
            select change with { Text = $"compared with {first.Service}, {change.Text}" };
        return [second, .. wider];
    }

    private static string? FindBond(AgentConfig config, string? secret, AgentConfig installed)
    {
        var endpoints = AllEndpoints.Of(installed.Settings);
        if (installed.HasMistakes && endpoints.Count == 0)
            return "has an unreadable configuration file";
        var hasSameFile = config.SecretFile is { } file && installed.SecretFile?.IsAt(file.Path) == true;
        if (hasSameFile || (secret is not null && secret == installed.ReadSecret()))
            return "has the same secret";
        if (config.Settings.Agent.Servers.Select(PlaceOf).Intersect(installed.Settings.Agent.Servers.Select(PlaceOf)).Any())
            return "has the same server";
        return AllEndpoints.Of(config.Settings).FirstOrDefault(spec => endpoints.Any(other => other.Id == spec.Id)) is { } shared
            ? $"also serves {shared.Id}"
            : null;
    }

    // URLs that differ only in their path, or in the host's trailing dot, name the same server.
    private static (string, int) PlaceOf(Uri server) => (server.IdnHost.TrimEnd('.'), server.Port);
}
