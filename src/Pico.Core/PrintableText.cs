using System.Globalization;
using System.Text;

namespace Pico.Core;

/// <summary>Makes untrusted text safe to display. The status page has the same rule in <c>live.js</c>.</summary>
public static class PrintableText
{
    /// <summary>Substitutes <c>?</c> for characters that move a terminal's cursor, reverse the text direction, or are invisible.</summary>
    public static string Of(string text) => Replace(text, static _ => "?");

    /// <summary>As <see cref="Of"/>, for a text of several lines. It keeps their breaks.</summary>
    public static string OfLines(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return Replace(text.Replace("\r\n", "\n", StringComparison.Ordinal), static rune => rune.Value == '\n' ? "\n" : "?");
    }

    /// <summary>Replaces the characters that <see cref="Of"/> hides, for formats that have escapes.</summary>
    public static string Replace(string text, Func<Rune, string> substitute)
    {
        ArgumentNullException.ThrowIfNull(text);
        ArgumentNullException.ThrowIfNull(substitute);
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            return text;
        var shown = new StringBuilder(text.Length);
        foreach (var rune in text.EnumerateRunes())
            shown.Append(IsHidden(rune) ? substitute(rune) : rune.ToString());
        return shown.ToString();
    }

    /// <summary>Keeps the first <paramref name="length"/> characters, and appends <paramref name="mark"/> if there were more.</summary>
    public static string Shorten(string text, int length, string mark = "…") => text.Length > length ? text[..length] + mark : text;

    // The zero-width joiner and non-joiner are harmless, and Persian text and emoji need them.
    private static bool IsHidden(Rune rune) => rune.Value is not (0x200C or 0x200D) && Rune.GetUnicodeCategory(rune)
        is UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
}
