using System.Collections.Concurrent;
using System.Text.RegularExpressions;

namespace Pico.ClusterTests.Charts;

/// <summary>Helm on the chart of this checkout. Tests that need it are skipped where it is not installed, and fail there with CI=true.</summary>
internal static class Helm
{
    public const string Release = "pico";
    public const string Namespace = "pico";

    private static readonly ConcurrentDictionary<(string Values, string Kubernetes), Lazy<Task<Rendering>>> Renderings = new();

    private static readonly Tool Program = new("helm", "helm");

    /// <summary>The chart's folder.</summary>
    public static string Chart { get; } = Path.Combine(Repository.Root, "charts", "pico");

    /// <summary>Helm and kubectl end soon, so they need not collect their garbage as often as Go does by default.</summary>
    public static IReadOnlyDictionary<string, string> Environment { get; } = new Dictionary<string, string> { ["GOGC"] = "400" };

    /// <summary>The chart as it is rendered with a set of values for a version of Kubernetes; once for all tests.</summary>
    public static Task<Rendering> RenderAsync(string values, string kubernetes) => Renderings.GetOrAdd(
        (values, kubernetes),
        key => new Lazy<Task<Rendering>>(() => RenderAgainAsync(key.Values, key.Kubernetes))).Value;

    /// <summary>The same, rendered anew.</summary>
    public static async Task<Rendering> RenderAgainAsync(string values, string kubernetes) =>
        Rendering.Parse((await RunAsync([.. Template(values, kubernetes)])).Succeeded().Text, kubernetes);

    /// <summary>What Helm says when it renders the chart with values that are given here.</summary>
    public static async Task<CommandResult> TryAsync(string yaml, params string[] arguments)
    {
        var file = Path.Combine(Path.GetTempPath(), $"pico-values-{Guid.NewGuid():N}.yaml");
        await File.WriteAllTextAsync(file, yaml, TestContext.Current.CancellationToken);
        try
        {
            return await RunAsync(["template", Release, Chart, "--namespace", Namespace, "--values", file, .. arguments]);
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>The chart as it is rendered with values that are given here, hooks too, for the newest Kubernetes.</summary>
    public static async Task<Rendering> RenderWithAsync(string yaml, params string[] arguments) =>
        Rendering.Parse((await TryAsync(yaml, ["--set", "hooks=always", "--kube-version", ValueSets.Kubernetes[^1], .. arguments])).Succeeded().Text);

    /// <summary>The notes that Helm prints when it installs the chart with values that are given here.</summary>
    public static async Task<string> NotesAsync(string yaml, params string[] arguments)
    {
        using var folder = new TempFolder();
        return NotesIn(await RunAsync(
            ["install", Release, Chart, "--namespace", Namespace, "--dry-run=client", .. arguments, "--values", folder.Write("values.yaml", yaml)]));
    }

    /// <summary>The notes in what an installation or an upgrade has printed.</summary>
    public static string NotesIn(CommandResult result) => result.Succeeded().Text.Split("\nNOTES:\n")[^1].TrimEnd();

    /// <summary>The option that a refused upgrade names for removing a protection; null for any other result.</summary>
    public static string? FindConsent(CommandResult result) =>
        Regex.Match(result.Error, @"--set (allowLessProtection=\d+)") is { Success: true } match ? $"--set={match.Groups[1].Value}" : null;

    /// <summary>A text as one line, however it was wrapped.</summary>
    public static string Unwrapped(string text) => string.Join(' ', text.Split('\n', StringSplitOptions.TrimEntries));

    /// <summary>Writes the chart of the last release into <paramref name="folder"/>, and returns its path.</summary>
    public static async Task<string> ExportReleasedAsync(TempFolder folder)
    {
        var chart = folder.File("pico.tgz");
        (await Command.RunAsync(Tool.Git, "-C", Repository.Root, "archive", "--output", chart, $"{LastRelease.Commit}:charts")).Succeeded();
        return chart;
    }

    /// <summary>Runs Helm 3. All other calls are Helm 4's.</summary>
    public static Task<CommandResult> RunOlderAsync(params string[] arguments) =>
        new Command(new("helm3", "helm"), arguments) { Environment = Environment }.RunAsync();

    /// <summary>Runs Helm.</summary>
    public static Task<CommandResult> RunAsync(params string[] arguments) => new Command(Program, arguments) { Environment = Environment }.RunAsync();

    /// <summary>The arguments that render a set of values for a version of Kubernetes and the APIs that it serves.</summary>
    private static IEnumerable<string> Template(string values, string kubernetes) =>
        ["template", Release, Chart, "--namespace", Namespace, "--kube-version", kubernetes, "--set", "hooks=always", "--values", ValueSets.File(values), .. ValueSets.ApiVersions];
}
