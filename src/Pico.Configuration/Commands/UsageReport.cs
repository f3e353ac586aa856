using Pico.Configuration.Loading;
using Pico.Core;

namespace Pico.Configuration.Commands;

/// <summary>Reports on the configuration to the user.</summary>
internal static class UsageReport
{
    /// <summary>Everything that is wrong, a line each, and where to read on.</summary>
    public static void Write(TextWriter error, string verb, IReadOnlyList<ConfigurationProblem> problems, IEnumerable<string> args)
    {
        error.WriteLine(problems.Count == 1 ? $"{verb}: the configuration is not valid:" : $"{verb}: the configuration has {problems.Count} errors:");
        foreach (var problem in problems)
            error.WriteLine("  " + problem);
        WritePasted(error, args.Concat(problems.Select(problem => problem.Key + problem.Message)));
        error.WriteLine($"Run '{verb} --help' for usage.");
    }

    /// <summary>What may be a mistake, a line each.</summary>
    public static void WriteWarnings(TextWriter error, string verb, IReadOnlyList<ConfigurationProblem> warnings)
    {
        foreach (var warning in warnings)
            error.WriteLine($"{verb}: {warning}");
    }

    /// <summary>That none of <paramref name="verbs"/> was named by <paramref name="words"/>, and what there is.</summary>
    public static void WriteNoVerb(TextWriter error, string program, IEnumerable<Verb> verbs, IReadOnlyList<string> words)
    {
        var names = verbs.Where(v => !v.IsHidden).Select(v => v.Text.Name).ToArray();
        words = [.. words.Select(Secrets.Hide)];
        var word = words is [var first, ..] && !first.StartsWith('-') ? first : null;
        var meant = word is null ? null : names.Contains("agent") && Habits.AgentLine(words) is { } line ? $"{program} {line}" : Spelling.Nearest(word, names);
        var problem = word is null ? "missing command" : $"no such command: {word}" + (meant is null ? "" : $"; did you mean {meant}?");
        error.WriteLine($"{program}: {PrintableText.Of(problem)}");
        WritePasted(error, words);
        error.WriteLine($"Available commands: {string.Join(", ", names)}.");
        error.WriteLine($"Run '{program} --help' for usage.");
    }

    private static void WritePasted(TextWriter error, IEnumerable<string> texts)
    {
        foreach (var hint in PastedText.Explain(string.Concat(texts)))
            error.WriteLine($"Check for a pasted character: {hint}.");
    }
}
