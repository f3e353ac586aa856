using System.Globalization;
using System.Text;

namespace Pico.Core;

/// <summary>Makes untrusted text safe to display. The status page has the same rule in <c>live.js</c>.</summary>
public static class PrintableText
{
    /// <summary>Substitutes <c>?</c> for characters that move a terminal's cursor, reverse the text direction, or are invisible.</summary>
    public static string Of(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            return text;
        var shown = new StringBuilder(text.Length);
        foreach (var rune in text.EnumerateRunes())
            shown.Append(IsHidden(rune) ? "?" : rune.ToString());
        return shown.ToString();
    }

    /// <summary>Keeps the first <paramref name="length"/> characters, and appends <paramref name="mark"/> if there were more.</summary>
    public static string Shorten(string text, int length, string mark = "…") => text.Length > length ? text[..length] + mark : text;

    // The zero-width joiner and non-joiner are harmless, and Persian text and emoji need them.
    private static bool IsHidden(Rune rune) => rune.Value is not (0x200C or 0x200D) && Rune.GetUnicodeCategory(rune)
        is UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
}
