using System.Text.RegularExpressions;

namespace Pico.IntegrationTests.Metrics;

/// <summary>The alerts of the chart.</summary>
internal static partial class Alerts
{
    /// <summary>The file with the rules.</summary>
    public static string File { get; } = Path.Combine(Repository.Root, "charts", "pico", "files", "alerts.yaml");

    /// <summary>The names of all.</summary>
    public static IReadOnlyList<string> Names { get; } = [.. Name().Matches(System.IO.File.ReadAllText(File)).Select(m => m.Groups[1].Value)];

    /// <summary>The rules, but without patience: what is so for a moment fires.</summary>
    public static string Impatient() => For().Replace(System.IO.File.ReadAllText(File), "for: 0s");

    /// <summary>Runs a file of promtool's unit tests, and throws if one fails.</summary>
    /// <remarks>Hours of rules take seconds of processor time, and beside other tests promtool gets a small share of it.</remarks>
    public static async Task TestAsync(string tests) =>
        (await new Command(Tool.Promtool, "test", "rules", tests) { Timeout = TimeSpan.FromMinutes(5) }.RunAsync()).Succeeded();

    [GeneratedRegex(@"- alert: (\w+)")]
    private static partial Regex Name();

    [GeneratedRegex(@"\bfor: \w+")]
    private static partial Regex For();
}
