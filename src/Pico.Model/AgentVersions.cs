using Pico.Options.Net;

namespace Pico.Model;

/// <summary>Which agents are older than the servers, and what they lack.</summary>
public static class AgentVersions
{
    // The features that a vendor would miss in an older agent, with the version that introduced each.
    private static readonly (Version Since, string Feature)[] Features =
    [
        (new(0, 2, 0), "resuming a tunnel after its connection breaks"),
        (new(0, 2, 0), "priority for small messages on a slow link"),
        (new(0, 3, 0), "closing the connections of an endpoint that is removed from its configuration"),
        (new(0, 3, 0), "trying the next address when a connection attempt hangs"),
        (new(0, 3, 0), "releasing the flow-control credit of idle connections"),
        (new(0, 3, 0), "reporting when an ingress certificate expires"),
        (new(0, 3, 0), "the SOCKS5 and HTTP proxy, and failover between a proxy:// endpoint's agents"),
        (new(0, 3, 0), "probing its services at startup"),
        (new(0, 5, 0), "keeping forwarded connections open when a server is lost"),
    ];

    /// <summary>This program's version. All servers of an installation share it, except during a rolling upgrade.</summary>
    public static Version? Current { get; } = Of(UserAgent.Value);

    /// <summary>The version in <paramref name="software"/>, such as <c>pico/0.2.0-rc.1</c>, without its suffix; null if it is not Pico's or has none.</summary>
    public static Version? Of(string software)
    {
        if (software.Split('/') is not ["pico" or "pico-agent", var text] || !Version.TryParse(text.Split('-', '+')[0], out var version))
            return null;
        return new Version(version.Major, version.Minor, Math.Max(version.Build, 0));
    }

    /// <summary>Lists each of <paramref name="software"/> once, the oldest version first.</summary>
    public static IReadOnlyList<string> Order(IEnumerable<string> software) =>
        [.. software.Distinct().OrderBy(Of).ThenBy(static text => text, StringComparer.Ordinal)];

    /// <summary>What an agent of <paramref name="version"/> lacks, in whole sentences; null unless it is older than <see cref="Current"/>.</summary>
    public static string? Explain(Version? version)
    {
        if (version is null || version >= Current)
            return null;
        var lacks = string.Join("; ", Features.Where(feature => version < feature.Since).Select(static feature => feature.Feature));
        return $"An agent runs version {version}, which is older than the servers' version, "
            + $"{Current}.{(lacks.Length > 0 ? $" The agent lacks these features: {lacks}." : "")}";
    }
}
