using Pico.Agent.Endpoints;

namespace Pico.AgentCommands.Endpoints;

/// <summary>
/// What an endpoints file with a mistake means for a running agent: all that narrows access holds, so that no slip cancels a withdrawal.
/// Nothing is added, moved or eased, since the mistake may be a limit in the wrong place. It is pure.
/// </summary>
/// <remarks>An entry with a mistake stays as it was. It is withdrawn if its address has changed, or if one of its limits cannot be read.</remarks>
internal static class FaultyEndpointsFile
{
    /// <summary>What is left of the <paramref name="served"/> endpoints under <paramref name="text"/>.</summary>
    public static IReadOnlyList<EndpointSpec> Apply(string text, IReadOnlyList<EndpointSpec> served)
    {
        var whole = EndpointFileParser.ParseEntries(text);
        var written = WrittenEndpoint.MendHyphens(whole ?? ReadItemsAlone(text));
        // Only a list that is empty, or names some endpoint, says which ones have left.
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

    // One open quote makes the whole text no YAML, but each other item of the list still is.
    private static IEnumerable<WrittenEndpoint> ReadItemsAlone(string text) => SplitIntoItems(text).SelectMany(
        lines => EndpointFileParser.ParseEntries($"endpoints:\n{string.Join('\n', lines)}\n") ?? [WrittenEndpoint.OfLines(lines)]);

    private static List<List<string>> SplitIntoItems(string text)
    {
        var items = new List<List<string>>();
        var indent = int.MaxValue;
        foreach (var line in text.ReplaceLineEndings("\n").Split('\n'))
        {
            var bare = line.TrimStart();
            // A deeper dash belongs to a list such as allow, unless it is an entry that has slipped.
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
