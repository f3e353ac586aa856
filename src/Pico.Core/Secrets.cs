using System.Buffers;
using Pico.Core.Customers;
using Pico.Core.Net;

namespace Pico.Core;

/// <summary>Redacts secrets in messages, and detects unexpanded placeholders given as secrets.</summary>
public static class Secrets
{
    /// <summary>What is shown in the place of a secret.</summary>
    public const string Mask = "(secret)";

    /// <summary>What is wrong with a secret for which <see cref="IsPlaceholder"/> is true.</summary>
    public const string PlaceholderProblem = "it contains a placeholder such as ${NAME}, and Pico does not expand variables; specify the secret itself";

    private static readonly SearchValues<char> UpperCaseName = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
    private static readonly SearchValues<char> LowerCaseName = SearchValues.Create("abcdefghijklmnopqrstuvwxyz0123456789_");

    /// <summary>True if a variable or template stands in <paramref name="text"/> unexpanded. Anybody could guess such a secret.</summary>
    public static bool IsPlaceholder(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var whole = text.AsSpan().Trim().Trim("\"'");
        if (whole is ['$', '{', .., '}'] or ['$', '(', .., ')'] or ['{', '{', .., '}', '}'])
            return true;
        if ((whole is ['$', .. var name] && IsVariable(name)) || (whole is ['%', .. var windowsName, '%'] && IsVariable(windowsName)))
            return true;
        // A random secret may contain ${ too. So within a longer text, only a typical variable name counts.
        return text.Split("${").Skip(1).Any(rest => rest.Contains('}', StringComparison.Ordinal) && IsVariable(rest.AsSpan(0, rest.IndexOfAny(['}', ':']))));
    }

    /// <summary>A value as a message may quote it: without a URL's user and password, a token or a private key. The value need not be well-formed.</summary>
    public static string Hide(string value)
    {
        ArgumentNullException.ThrowIfNull(value);
        if (value.Contains("PRIVATE KEY-----", StringComparison.Ordinal))
            return Mask;
        if (value.IndexOf("eyJ", StringComparison.Ordinal) is >= 0 and var token && value.Length - token >= 16 && value.IndexOf('.', token) > 0)
            value = value[..token] + Mask;
        if (value.IndexOf(CustomerSecret.Prefix, StringComparison.OrdinalIgnoreCase) is >= 0 and var secret)
            value = value[..secret] + Mask;
        return HideUserInfo(value);
    }

    /// <summary>True if <paramref name="text"/> is a redacted value.</summary>
    public static bool IsHidden(string text) => text == Mask || Array.Exists(["…@", "?…", "#…"], mark => text.Contains(mark, StringComparison.Ordinal));

    /// <summary>Hides the user and password of a URL or of <c>user:password@host</c>. A name such as <c>ann@example.com</c> stays.</summary>
    public static string HideUserInfo(string value)
    {
        ArgumentNullException.ThrowIfNull(value);
        var colon = value.IndexOf(':', 0, Math.Max(0, value.LastIndexOf('@')));
        // Other text may stand before the URL, as in ID/URL, so find where the URL starts.
        var start = colon < 0 ? value.Length : value.LastIndexOfAny(['/', '=', ' ', ','], colon) + 1;
        return value[..start] + UrlText.HideCredentials(value[start..]);
    }

    /// <summary>Redacts a valid URL for logs. Hides the query, and possible credentials (<see cref="MayHavePassword"/>).</summary>
    public static string HideInUrl(string url) => MayHavePassword(url) ? UrlText.HideSecrets(url) : UrlText.HideQuery(url);

    /// <summary>
    /// True if the text before an <c>@</c> could be a user and a password. In <c>https://ann:123/x@host</c>, they look like a host, a port and a path.
    /// </summary>
    public static bool MayHavePassword(string url) =>
        UrlText.Split(url).Credentials is { } text && text.AsSpan().IndexOfAny("/?#:@") is var end && (end < 0 || text[end] is ':' or '@');

    /// <summary>True for a word that looks like a generated secret, and not like a name or a path.</summary>
    public static bool LooksRandom(string word)
    {
        ArgumentNullException.ThrowIfNull(word);
        if (word.Length < 20 || word.Contains('.', StringComparison.Ordinal))
            return false;
        var isMixed = word.Any(char.IsAsciiDigit) && word.Any(char.IsAsciiLetterUpper) && word.Any(char.IsAsciiLetterLower);
        return word.EndsWith('=') || word.All(char.IsAsciiHexDigit) || (isMixed && word[0] != '/');
    }

    // True for a name in UPPER_CASE or snake_case. Random secrets rarely match, since they mix cases or lack underscores.
    private static bool IsVariable(ReadOnlySpan<char> name)
    {
        var isUpperCase = !name.ContainsAnyExcept(UpperCaseName);
        var isSnakeCase = name.Contains('_') && !name.ContainsAnyExcept(LowerCaseName);
        return name.Length >= 3 && !char.IsAsciiDigit(name[0]) && (isUpperCase || isSnakeCase);
    }
}
