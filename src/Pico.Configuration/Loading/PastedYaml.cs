using Pico.Options;

namespace Pico.Configuration.Loading;

/// <summary>Finds special spaces and Markdown fences pasted into YAML from a web page. They are allowed inside values and comments.</summary>
internal static class PastedYaml
{
    private static readonly char[] AnySpace = [' ', .. PastedText.Spaces];

    /// <summary>Returns a message for each suspect line, by line number. The caller must skip lines inside multi-line values.</summary>
    public static Dictionary<long, string> FindSuspects(string text)
    {
        var suspects = new Dictionary<long, string>();
        if (!MayHaveSuspects(text))
            return suspects;
        foreach (var (index, line) in text.ReplaceLineEndings("\n").Split('\n').Index())
        {
            if (Explain(line) is { } message)
                suspects[index + 1] = message;
        }

        return suspects;
    }

    /// <summary>A cheap pre-check that rules out almost every text.</summary>
    public static bool MayHaveSuspects(string text) => PastedText.ExplainSpace(text) is not null || text.Contains("```", StringComparison.Ordinal);

    private static string? Explain(string line)
    {
        var bare = line.TrimStart(AnySpace);
        if (bare.StartsWith("```", StringComparison.Ordinal))
            return "``` is Markdown syntax; delete the lines that begin with it";
        var isItem = bare is ['-', var next, ..] && AnySpace.Contains(next);
        var entry = isItem ? bare[1..].TrimStart(AnySpace) : bare;
        if (entry.Split(':', 2) is [var key, var value] && IsKey(key.TrimEnd(AnySpace)) && (value is "" || AnySpace.Contains(value[0])))
            return PastedText.ExplainSpace(line[..^Math.Max(0, value.Length - 1)]);
        if (isItem)
            return PastedText.ExplainSpace(line[..^(bare.Length - "- ".Length)]);
        return bare is "" or ['#', ..] ? PastedText.ExplainSpace(line[..^bare.Length]) : null;
    }

    private static bool IsKey(string word) => word.Length > 0 && word.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_');
}
