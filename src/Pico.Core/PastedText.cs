namespace Pico.Core;

/// <summary>Builds error hints for the look-alike dashes, quotes and spaces that text pasted from web pages and word processors contains.</summary>
public static class PastedText
{
    /// <summary>Spaces that shells and YAML do not treat as white space: no-break spaces, and those of other widths.</summary>
    public const string Spaces = "\u00A0\u2002\u2003\u2007\u2009\u200B\u202F\u3000";

    private const string Dashes = "\u2010\u2011\u2012\u2013\u2014\u2212";
    private const string Quotes = "\u2018\u2019\u201A\u201C\u201D\u201E";

    /// <summary>One hint for each kind of such characters in <paramref name="text"/>. No hint quotes the text, which may be a secret.</summary>
    public static IEnumerable<string> Explain(string text)
    {
        if (Find(text, Dashes) is { } dash)
            yield return $"{dash} is a typographic dash; type plain hyphens (two before a flag, as in --help)";
        if (Find(text, Quotes) is { } quote)
            yield return $"{quote} is a curly quote, which is treated as part of the value; use straight quotes (' or \") instead";
        if (ExplainSpace(text) is { } space)
            yield return space;
    }

    /// <summary>The hint for the first of <see cref="Spaces"/> in <paramref name="text"/>; null if it has none.</summary>
    public static string? ExplainSpace(string text) => Find(text, Spaces) is { } space
        ? $"{(space is '\u00A0' or '\u2007' or '\u202F' ? "a no-break space" : "a special space")} (U+{(int)space:X4}); type plain spaces instead"
        : null;

    /// <summary>True if <paramref name="text"/> stands between curly quotes.</summary>
    public static bool IsInCurlyQuotes(string text) =>
        text is [var first, .., var last] && Quotes.Contains(first, StringComparison.Ordinal) && Quotes.Contains(last, StringComparison.Ordinal);

    private static char? Find(string text, string characters) => text.AsSpan().IndexOfAny(characters) is >= 0 and var index ? text[index] : null;
}
