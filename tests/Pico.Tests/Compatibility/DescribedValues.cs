using System.Text.RegularExpressions;

namespace Pico.Tests.Compatibility;

/// <summary>Compares two descriptions of an option's default or allowed values by the values in them, so that the prose can be reworded.</summary>
internal static partial class DescribedValues
{
    // Plain words that users type as a value, or that name the option's type or keys.
    private static readonly string[] Keywords =
    [
        "true", "false", "none", "bbr", "system", "stdout", "yaml", "json", "list", "duration", "size", "KiB",
        "issuer", "audience", "jwks-file", "jwks-url", "public-key-files", "kubernetes-keys", "local", "namespaces",
    ];

    /// <summary>True if both texts are prose, and <paramref name="now"/> has the same numbers as <paramref name="then"/> and all of its other values.</summary>
    public static bool AreKept(string then, string now)
    {
        if (!then.Contains(' ', StringComparison.Ordinal) || !now.Contains(' ', StringComparison.Ordinal))
            return false;
        var hasSameNumbers = Words(then).Where(IsNumber).SequenceEqual(Words(now).Where(IsNumber));
        return hasSameNumbers && !Words(then).Where(IsValue).Except(Words(now)).Any();
    }

    private static IEnumerable<string> Words(string text) =>
        Meaning().Replace(text, "").Split([' ', ',', ';', '(', ')'], StringSplitOptions.RemoveEmptyEntries).Select(word => word.TrimEnd(':'));

    private static bool IsNumber(string word) => word is [>= '0' and <= '9', ..];

    private static bool IsValue(string word) => Keywords.Contains(word) || !PlainWord().IsMatch(word);

    // What follows a special value only explains it.
    [GeneratedRegex("(?<=; 0| '') .*")]
    private static partial Regex Meaning();

    [GeneratedRegex("^[A-Za-z][-a-z']*$")]
    private static partial Regex PlainWord();
}
