using System.Globalization;

namespace Pico.Core;

/// <summary>
/// Parses every time that users give Pico. The format is RFC 3339, with optional seconds.
/// The zone is required, since the author and the machine may be in different time zones.
/// </summary>
public static class Timestamp
{
    /// <summary>The allowed format, for messages.</summary>
    public const string Rule = "a date and time with a time zone, such as 2027-01-31T18:00Z or 2027-01-31T19:00+01:00";

    private const int DateLength = 10;
    private const int FractionDigits = 7;

    private static readonly string[] Formats =
    [
        "yyyy-MM-dd'T'HH:mm'Z'", "yyyy-MM-dd'T'HH:mmzzz", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz",
    ];

    /// <summary>Reads <paramref name="text"/> into a time in UTC; false if it is no time with a zone.</summary>
    public static bool TryParse(string text, out DateTimeOffset time)
    {
        ArgumentNullException.ThrowIfNull(text);
        text = text.Trim().ToUpperInvariant();
        if (text.Length > DateLength && char.IsWhiteSpace(text[DateLength]))
            text = $"{text[..DateLength]}T{text[(DateLength + 1)..]}";

        // Go and date(1) print nanoseconds, which are finer than a tick, so drop the extra digits.
        var fraction = text.IndexOf('.', StringComparison.Ordinal) + 1;
        if (fraction > 0 && text.AsSpan(fraction).IndexOfAnyExceptInRange('0', '9') is > FractionDigits and var digits)
            text = text.Remove(fraction + FractionDigits, digits - FractionDigits);

        const DateTimeStyles Styles = DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal;
        return DateTimeOffset.TryParseExact(text, Formats, CultureInfo.InvariantCulture, Styles, out time);
    }

    /// <summary>The time in UTC, to the second, such as <c>2027-01-31T18:00:00Z</c>. Every release and Kubernetes read this form.</summary>
    public static string Format(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
