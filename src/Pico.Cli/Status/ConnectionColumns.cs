using System.Globalization;
using System.Text;
using Pico.Server.Admin.Api;

namespace Pico.Cli.Status;

/// <summary>The columns of <c>pico status connections</c>.</summary>
internal static class ConnectionColumns
{
    /// <summary>The columns at the time <paramref name="now"/>.</summary>
    public static IReadOnlyList<Column<ConnectionStatus>> At(DateTimeOffset now) =>
    [
        new("ENDPOINT", c => c.Endpoint) { Least = 20 },
        new("DESTINATION", c => c.Destination ?? "") { Least = 20 },
        new("CLIENT", c => c.Client) { Rank = 2 },
        new("BY", c => c.Entrance) { Rank = 3 },
        new("NODE", c => c.Node) { Least = 12, Rank = 4 },
        new("AGE", c => ConsoleText.Age(now - c.OpenedAt)) { IsNumber = true },
        new("IN", c => ConsoleText.Size(c.BytesIn)) { IsNumber = true, Rank = 1 },
        new("OUT", c => ConsoleText.Size(c.BytesOut)) { IsNumber = true, Rank = 1 },
        new("CUSTOMER", c => c.Customer ?? "") { IsWide = true },
        new("SESSION", c => c.Session ?? "") { IsWide = true },
        new("FINGERPRINT", c => c.TokenFingerprint ?? "") { IsWide = true },
        new("SUBJECT", c => AsRevokedLine(c.Subject)) { IsWhole = true },
    ];

    /// <summary>
    /// Formats <paramref name="subject"/> as a revocation list line that matches only this subject. Anything but a plain word becomes a JSON string.
    /// </summary>
    public static string AsRevokedLine(string subject)
    {
        if (subject.Length == 0 || (char.IsLetterOrDigit(subject[0]) && subject.All(IsPlain)))
            return subject;
        return $"\"{string.Concat(subject.EnumerateRunes().Select(Escape))}\"";
    }

    private static bool IsPlain(char c) => char.IsLetterOrDigit(c) || "-_.:/@|+=…".Contains(c, StringComparison.Ordinal);

    private static string Escape(Rune rune) => rune.ToString() switch
    {
        ("\"" or "\\") and var special => $"\\{special}",
        var text when ConsoleText.Printable(text) == text && rune != Rune.ReplacementChar => text,
        var hidden => string.Concat(hidden.Select(c => string.Create(CultureInfo.InvariantCulture, $"\\u{(int)c:x4}"))),
    };
}
