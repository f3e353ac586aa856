using System.CommandLine;
using System.Globalization;
using System.Runtime.InteropServices;
using Pico.Benchmarks.Database;
using Pico.Benchmarks.Verbs;

namespace Pico.Benchmarks.Reports;

/// <summary>
/// The figures in the manual and in the benchmarks' README. Each benchmark's stand between <c>&lt;!-- NAME --&gt;</c> and
/// <c>&lt;!-- /NAME --&gt;</c>, on one of these pages. People write the rest.
/// </summary>
internal static class PageSections
{
    private static readonly string[] Pages = ["docs/benchmarks.md", "docs/sizing.md", "tests/Pico.Benchmarks/README.md"];

    /// <summary>Replaces a section with <paramref name="content"/>, and notes the command, the version, the day and the machine below it.</summary>
    public static void Write(Workspace workspace, string name, string content, ParseResult parsed, TimeProvider time)
    {
        var path = Pages.Select(file => Path.Combine(workspace.Root, file))
            .FirstOrDefault(file => File.ReadAllText(file).Contains($"<!-- {name} -->", StringComparison.Ordinal))
            ?? throw new BenchmarkException($"Neither {string.Join(" nor ", Pages)} has the line <!-- {name} -->.");
        var page = File.ReadAllText(path);
        var (start, end) = (page.IndexOf($"<!-- {name} -->", StringComparison.Ordinal), page.IndexOf($"<!-- /{name} -->", StringComparison.Ordinal));
        if (end < start)
            throw new BenchmarkException($"{path} has no section between <!-- {name} --> and <!-- /{name} -->.");
        var version = typeof(PageSections).Assembly.GetName().Version?.ToString(3);
        var source = $"`{Command(parsed)}`, Pico {version}, {time.GetUtcNow().ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)}, {Processor()}.";
        File.WriteAllText(path, $"{page[..start]}<!-- {name} -->\n{content.Trim()}\n\n{source}\n{page[end..]}");
        Console.WriteLine($"wrote {name} in {path}");
    }

    /// <summary>The command that measures the same. It leaves out the programs' paths, which mean nothing on another machine.</summary>
    private static string Command(ParseResult parsed)
    {
        // The database's verb has no target of its own, so it stays among the arguments.
        var verb = parsed.CommandResult.Command is RootCommand or { Name: DatabaseRun.Name } ? null : parsed.CommandResult.Command.Name;
        var target = verb switch { null => "bench", "soak" => "soak", _ => $"bench-{verb}" };
        var words = parsed.Tokens.Skip(verb is null ? 0 : 1).Select(token => token.Value).Where(word => word != "--write-docs").ToList();
        foreach (var option in new[] { CommonOptions.PicoServer, CommonOptions.PicoAgent })
        {
            if (words.IndexOf(option.Name) is >= 0 and var index)
                words.RemoveRange(index, 2);
        }

        // The pages show only this build's figures.
        if (words.IndexOf(CommonOptions.Baseline.Name) is >= 0 and var baseline)
            words.RemoveRange(baseline, 3);
        return words.Count == 0 ? $"make {target}" : $"make {target} ARGS=\"{string.Join(' ', words)}\"";
    }

    private static string Processor()
    {
        var model = File.ReadLines("/proc/cpuinfo").FirstOrDefault(line => line.StartsWith("model name", StringComparison.Ordinal))?.Split(':', 2)[1].Trim();
        return $"{model ?? RuntimeInformation.OSArchitecture.ToString()}, {Environment.ProcessorCount} cores";
    }
}
