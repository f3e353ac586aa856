using Pico.Agent.Endpoints;

namespace Pico.AgentCommands.Endpoints;

/// <summary>
/// Applies an invalid endpoints file to a running agent. Changes that narrow access take effect, so that a typo cannot block a withdrawal.
/// Nothing is added, given a new address or relaxed, since the mistake may be a misplaced restriction. Does no I/O.
/// </summary>
/// <remarks>An entry with a mistake stays as it was. It is withdrawn if its address has changed, or if one of its access restrictions cannot be read.</remarks>
internal static class FaultyEndpointsFile
{
    /// <summary>Returns the <paramref name="served"/> endpoints that remain, narrowed by <paramref name="text"/>.</summary>
    public static IReadOnlyList<EndpointSpec> Apply(string text, IReadOnlyList<EndpointSpec> served)
    {
        var whole = EndpointFileParser.ParseEntries(text);
        var written = WrittenEndpoint.MendHyphens(whole ?? ReadItemsAlone(text));
        // Without any valid ID, the file does not show which endpoints were removed, so keep all. Only a well-formed empty list means "remove all".
        if (whole is not [] && written.TrueForAll(entry => entry.Id is null))
            return served;

        var left = new List<EndpointSpec>();
        foreach (var before in served)
        {
            var entries = written.FindAll(entry => entry.IsFor(before.Id));
            if (entries.Count > 0 && entries.Aggregate((EndpointSpec?)before, (spec, entry) => spec is null ? null : entry.Narrow(spec)) is { } narrowed)
                left.Add(narrowed);
        }

        return left;
    }

    // An unclosed quote makes the whole text invalid YAML, but the other list items still parse individually.
    private static IEnumerable<WrittenEndpoint> ReadItemsAlone(string text) => SplitIntoItems(text).SelectMany(
        lines => EndpointFileParser.ParseEntries($"endpoints:\n{string.Join('\n', lines)}\n") ?? [WrittenEndpoint.OfLines(lines)]);

    private static List<List<string>> SplitIntoItems(string text)
    {
        var items = new List<List<string>>();
        var indent = int.MaxValue;
        foreach (var line in text.ReplaceLineEndings("\n").Split('\n'))
        {
            var bare = line.TrimStart();
            // A more deeply indented dash belongs to a nested list such as allow, unless it starts a misindented entry.
            var isItem = bare is ['-', not '-', ..] && (line.Length - bare.Length <= indent || bare.StartsWith("- id:", StringComparison.Ordinal));
            if (isItem)
            {
                indent = items.Count == 0 ? line.Length - bare.Length : indent;
                items.Add([]);
            }

            items.LastOrDefault()?.Add(line);
        }

        return items;
    }
}
