using System.Text.RegularExpressions;

namespace Pico.IntegrationTests.Diagnostics;

/// <summary>The format of the tables of voices, which <c>voices.txt</c> explains.</summary>
internal static class VoiceTable
{
    /// <summary>On a busy machine a living node can miss its pings. That alert is true then, and no part of the situation.</summary>
    public const string AlertQuery = """
        ALERTS unless (ALERTS{alertname="PicoNodeFailed"}
          and on () max_over_time(pico_cluster_peers_down_total{reason="failed"}[1h]) > 0
          and on () min(up) == 1)
        """;

    private const string Quiet = "-";

    /// <summary>For each situation in the file, the pattern for each voice.</summary>
    public static IReadOnlyDictionary<string, Dictionary<string, string>> Read(string file) => File
        .ReadAllText(Path.Combine(Repository.Root, "tests", "Pico.IntegrationTests", "Diagnostics", file)).Split("\n\n").Skip(1)
        .Select(row => row.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => !line.StartsWith('#')).ToArray())
        .ToDictionary(
            lines => lines[0],
            lines => lines[1..].Select(line => line.Split(':', 2, StringSplitOptions.TrimEntries)).ToDictionary(p => p[0], p => p[1]));

    /// <summary>The voices whose answers do not match the row.</summary>
    public static string[] FindUntrue(Dictionary<string, string> row, Dictionary<string, string> answers) =>
        [.. answers.Where(answer => !Regex.IsMatch(answer.Value, $"^(?:{row[answer.Key].Replace("…", "[^¦]*", StringComparison.Ordinal)})$"))
            .Select(answer => answer.Key)];

    /// <summary>Writes several lines as one answer.</summary>
    public static string Join(IEnumerable<string> lines) =>
        string.Join(" ¦ ", lines.Select(line => Regex.Replace(line, @"\s+", " ").Trim()).Where(line => line.Length > 0).Distinct().DefaultIfEmpty(Quiet));

    /// <summary>A check's exit code, and its steps that are not ok.</summary>
    public static string VerdictOf(int exitCode, string output) =>
        Join([$"exit {exitCode}", .. output.Split('\n').Where(line => Regex.IsMatch(line, @"^(FAILED|\?) "))]);
}
