using Pico.Core.Net;

namespace Pico.Model;

/// <summary>Which agents are older than the servers.</summary>
public static class AgentVersions
{
    /// <summary>This program's version. All servers of an installation share it, except during a rolling upgrade.</summary>
    public static Version? Current { get; } = Of(UserAgent.Value);

    /// <summary>The version in <paramref name="software"/>, such as <c>pico/1.2.3-rc.1</c>, without its suffix; null if it is not Pico's or has none.</summary>
    public static Version? Of(string software)
    {
        if (software.Split('/') is not ["pico" or "pico-agent", var text] || !Version.TryParse(text.Split('-', '+')[0], out var version))
            return null;
        return new Version(version.Major, version.Minor, Math.Max(version.Build, 0));
    }

    /// <summary>Lists each of <paramref name="software"/> once, the oldest version first.</summary>
    public static IReadOnlyList<string> Order(IEnumerable<string> software) =>
        [.. software.Distinct().OrderBy(Of).ThenBy(static text => text, StringComparer.Ordinal)];

    /// <summary>The notice about an agent of <paramref name="version"/>; null unless it is older than <see cref="Current"/>.</summary>
    public static string? Explain(Version? version)
    {
        if (version is null || version >= Current)
            return null;
        return $"An agent runs version {version}, which is older than the servers' version, {Current}.";
    }
}
