using System.Buffers;
using Pico.Core;
using Pico.Core.Files;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pico.Configuration.Loading;

/// <summary>Looks at a YAML text as a whole before its keys are read, so that a mistake of form gives one message, at its line.</summary>
public static class YamlText
{
    /// <summary>A file may have this many bytes.</summary>
    public const int MaxSize = 1024 * 1024;

    /// <summary>The error message for <c>key:value</c>.</summary>
    public const string NoSpace = "a space is missing after the colon";

    // Readers recurse, and the scanner's time grows with the square of the depth.
    internal const int MaxDepth = 32;

    private static readonly SearchValues<char> PastedSpaces = SearchValues.Create(PastedText.Spaces);

    /// <summary>The first mistake of form; null if there is none. <paramref name="isTyped"/>: a person has saved the text, so U+FFFD in a value was a letter of another encoding.</summary>
    public static (long Line, string Message)? FindMistake(string text, bool isTyped = true)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (FindMistakeOfForm(text, isTyped) is { } mistake)
            return mistake;
        try
        {
            Open(text);
            return null;
        }
        catch (YamlException e)
        {
            return (e.Start.Line, e.Message);
        }
    }

    /// <summary>
    /// Opens a text in which <see cref="FindMistake"/> has found nothing, with its aliases and merge keys expanded.
    /// With <paramref name="hasTemplates"/>, a top-level key <c>x-…</c> may define an anchor, and is left out.
    /// All aliases together may add <paramref name="maxAdded"/> characters.
    /// </summary>
    public static IParser Open(string text, bool hasTemplates = true, long maxAdded = MaxSize) =>
        text.AsSpan().ContainsAny("&*<") ? new ExpandedYaml(text, hasTemplates, maxAdded) : new Parser(new StringReader(text));

    /// <summary>Reads a single value, or a list of single values as one text with commas. Null for anything else, which it skips.</summary>
    public static Scalar? ReadValue(IParser parser, bool mayBeList = true)
    {
        if (parser.TryConsume<Scalar>(out var value))
            return value;
        if (!mayBeList || !parser.TryConsume<SequenceStart>(out var list))
        {
            parser.SkipThisAndNestedEvents();
            return null;
        }

        var items = new List<string?>();
        while (!parser.TryConsume<SequenceEnd>(out _))
        {
            items.Add((parser.Current as Scalar)?.Value);
            parser.SkipThisAndNestedEvents();
        }

        if (items.Count == 0 || items.Contains(null))
            return null;
        return new(AnchorName.Empty, TagName.Empty, string.Join(',', items), ScalarStyle.DoubleQuoted, false, true, list.Start, list.End);
    }

    /// <summary>Escapes the characters that a terminal would obey or hide. Apart from line breaks, they must all be between double quotes.</summary>
    public static string EscapeHidden(string yaml) => PrintableText.Replace(yaml, static rune => rune switch
    {
        { Value: '\n' or '\r' } => rune.ToString(),
        { IsBmp: true } => $@"\u{rune.Value:X4}",
        _ => $@"\U{rune.Value:X8}",
    });

    /// <summary>True for what the library throws at mistakes for which it has no message of its own.</summary>
    internal static bool IsUnexplainedMistake(Exception e) =>
        e is InvalidOperationException or ArgumentException or FormatException or OverflowException or EndOfStreamException or IndexOutOfRangeException;

    private static (long Line, string Message)? FindMistakeOfForm(string text, bool isTyped)
    {
        var (line, nodes, outer) = (1L, 0, new Stack<int>());
        try
        {
            var parser = new Parser(new StringReader(text));
            while (parser.MoveNext())
            {
                var current = parser.Current!;
                line = current.Start.Line;
                // YAML does not indent with these, so such a key would leave its mapping, and such an item its list.
                if (current is Scalar { Style: ScalarStyle.Plain, Value: var plain } && ExplainIndentation(plain) is { } space)
                    return (line, space);
                // The library lets "- : a" pass as a mapping with a value and no key.
                if (current is MappingEnd && nodes % 2 != 0)
                    return (line, "a key is missing before a colon, on this line or above");
                nodes = current.NestingIncrease < 0 ? outer.Pop() : nodes + 1;
                if (current.NestingIncrease > 0)
                {
                    outer.Push(nodes);
                    nodes = 0;
                }

                if (outer.Count > MaxDepth)
                    return (line, "nested too deeply");
                if (isTyped && current is Scalar scalar && scalar.Value.Contains('\uFFFD', StringComparison.Ordinal))
                    return (line, "invalid UTF-8; save the file as UTF-8");
            }

            // The scanner takes a zero for the end of the text.
            return text.TrimEnd('\0').IndexOf('\0', StringComparison.Ordinal) is >= 0 and var zero
                ? (InputFile.LineOf(text, zero), "found a NUL byte; save the file as UTF-8")
                : null;
        }
        catch (YamlException e)
        {
            return Explain(text, line, Math.Max(line, e.Start.Line), e.Message);
        }
        catch (Exception e) when (IsUnexplainedMistake(e))
        {
            return Explain(text, line, line, "check for an unclosed bracket or quote");
        }
    }

    /// <summary>True for <c>key:value</c>, which YAML takes for one word.</summary>
    public static bool LacksSpace(string text) =>
        text.Split(':', 2) is [{ Length: > 0 } key, [not (' ' or '\t'), ..] value] && !value.StartsWith("//", StringComparison.Ordinal) && key.All(c => char.IsAsciiLetter(c) || c is '-' or '.');

    private static string? ExplainIndentation(string plain) => plain.AsSpan().TrimStart('-') is [var first, ..] ? PastedText.ExplainSpace($"{first}") : null;

    // At a tab, the library reports where the value before it began.
    private static (long Line, string Message) Explain(string text, long lastRead, long reported, string message) =>
        InputFile.FindTab(text, lastRead) is { } tab
            ? (tab, "found a tab; indent with spaces")
            : FindPastedSpace(text, Math.Min(lastRead, reported - 1), reported) ?? (reported, $"invalid YAML: {message.TrimEnd('.')}");

    // Such a space joins its line to the next, where the library then fails. Inside a value or a comment it is harmless, and not the cause.
    private static (long Line, string Message)? FindPastedSpace(string text, long firstLine, long lastLine)
    {
        var number = 0;
        foreach (var line in text.AsSpan().EnumerateLines())
        {
            var space = line.IndexOfAny(PastedSpaces);
            if (++number < firstLine || number > lastLine || space < 0)
                continue;
            var before = line[..space].TrimEnd(' ');
            if (before is [] or [.., ':' or '-' or '"' or '\'' or ']' or '}'] && !before.Contains('#'))
                return (number, PastedText.ExplainSpace($"{line[space]}")!);
        }

        return null;
    }
}
