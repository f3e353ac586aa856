using System.Text.Json;
using System.Text.RegularExpressions;
using Pico.Core;
using Pico.Core.Files;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pico.Configuration.Loading;

/// <summary>Reads a YAML text of many documents, for parts of Pico that read only JSON. Each is parsed alone, so a mistake in one hides no other.</summary>
public static partial class YamlDocuments
{
    /// <summary>Aliases may expand a document by this multiple of its length. A fixed allowance would add up over thousands of documents.</summary>
    private const int AliasFactor = 32;

    /// <summary>Returns each document, with typed scalars (<see cref="YamlToJson.Read"/>). Invalid YAML does not throw.</summary>
    public static IReadOnlyList<YamlDocument> Read(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        // The parser reads about 5 MB a second, so a large text is shared among the cores.
        var parts = Split(new(text, 0), Beginning().Matches(text).Select(match => match.Index));
        var documents = new List<YamlDocument>[parts.Count];
        Parallel.For(0, parts.Count, i => documents[i] = ReadPart(parts[i]));
        return [.. documents.SelectMany(ofPart => ofPart)];
    }

    // A line --- begins a document wherever it stands. Directives belong to the document after them.
    [GeneratedRegex(@"(?<=\A|[\r\n])(%.*\n([ \t]*(#.*)?\r?\n|%.*\n){0,64})?---(?=\s|\z)")]
    private static partial Regex Beginning();

    [GeneratedRegex(@"^(?<key>[A-Za-z]+):", RegexOptions.Multiline)]
    private static partial Regex TopKey();

    [GeneratedRegex(@"^[ \t]*-{2,}[ \t]*(?=\r?$)", RegexOptions.Multiline)]
    private static partial Regex Dashes();

    [GeneratedRegex(@"\A---.*\n([ \t]*(#.*)?\r?\n)*[ \t]+[^#\s]")]
    private static partial Regex IndentedStart();

    private static List<Part> Split(Part whole, IEnumerable<int> starts)
    {
        var parts = new List<Part>();
        var (start, lines) = (0, whole.LinesBefore);
        foreach (var end in starts.Append(whole.Text.Length))
        {
            var text = whole.Text[start..end];
            parts.Add(new(text, lines));
            (start, lines) = (end, lines + InputFile.LineOf(text, text.Length) - 1);
        }

        return parts;
    }

    private static List<YamlDocument> ReadPart(Part part)
    {
        var documents = Parse(part, out var isInDoubt);
        if (!part.Text.Contains("metadata", StringComparison.Ordinal) && IndentedStart().IsMatch(part.Text))
            return documents.ConvertAll(document => document with { IsFragment = true });
        return isInDoubt && ReadJoined(part) is { } separated ? separated : documents;
    }

    // Splits documents that a missing or mistyped --- has joined, wherever the first key repeats. Returns null if they cannot be split.
    private static List<YamlDocument>? ReadJoined(Part part)
    {
        var text = Dashes().Replace(part.Text, "");
        var keys = TopKey().Matches(text);
        var parts = Split(part with { Text = text }, keys.Skip(1).Where(key => key.Value == keys[0].Value).Select(key => key.Index));
        if (parts.Count == 1 || !parts.TrueForAll(one => one.Text.Contains("metadata", StringComparison.Ordinal)))
            return null;
        var mistakes = parts.Skip(1).Select(second =>
            $"line {second.LinesBefore + 1}: {keys[0].Groups["key"]} is repeated; separate documents with a --- line");
        var empty = new YamlDocument(part.LinesBefore + 1, JsonElement.Parse("null"));
        return [.. mistakes.Select(mistake => empty with { Mistake = mistake }), .. parts.SelectMany(one => Parse(one, out _))];
    }

    private static List<YamlDocument> Parse(Part part, out bool isInDoubt)
    {
        var documents = new List<YamlDocument>();
        var line = 1L;
        isInDoubt = false;
        try
        {
            // The scanner treats a zero byte as the end, and would ignore the rest.
            if (part.Text.IndexOf('\0', StringComparison.Ordinal) is >= 0 and var zero)
                return [Unreadable(part, InputFile.LineOf(part.Text, zero), "found a NUL byte; save the file as UTF-8")];

            var parser = YamlText.Open(part.Text, hasTemplates: false, maxAdded: (long)AliasFactor * part.Text.Length);
            parser.Consume<StreamStart>();
            while (parser.TryConsume<DocumentStart>(out _))
            {
                line = parser.Current!.Start.Line;
                var value = YamlToJson.Read(parser, hasTypes: true);
                parser.Consume<DocumentEnd>();
                isInDoubt |= value.HasRepeatedKey;
                documents.Add(new(part.LinesBefore + line, JsonElement.Parse(value.Json)));
            }

            // YAML reads a no-break space as part of the key. Keep the documents, so that the caller can tell whose record has the mistake.
            if (PastedText.ExplainSpace(part.Text) is not null && YamlText.FindMistake(part.Text, isTyped: false) is { } pasted)
                documents.Insert(0, new(part.LinesBefore + 1, JsonElement.Parse("null"), $"line {part.LinesBefore + pasted.Line}: {pasted.Message}"));
            return documents;
        }
        catch (Exception e) when (e is YamlException || YamlText.IsUnexplainedMistake(e))
        {
            isInDoubt = true;
            var mistake = YamlText.FindMistake(part.Text) ?? ((e as YamlException)?.Start.Line ?? line, e.Message);
            return [.. documents, Unreadable(part, mistake.Line, mistake.Message)];
        }
    }

    private static YamlDocument Unreadable(Part part, long line, string message) =>
        new(part.LinesBefore + 1, default, $"line {part.LinesBefore + line}: {message}");

    private sealed record Part(string Text, int LinesBefore);
}
