using System.Text.Json;
using System.Text.RegularExpressions;
using Pico.Core;

namespace Pico.Server.Auth.Revocation;

/// <summary>
/// Parses a revoked list, without side effects. Any text is a valid subject, so a line in an unexpected form would silently revoke nothing.
/// Therefore each line is read in three ways: (1) without its comment, (2) also without a list's dash, quotes, comma or byte-order mark,
/// and without what a web page or a terminal has added: spaces of other kinds, and colours,
/// (3) with its <c>#</c>, but only as a literal subject or <c>jti</c>, so that a comment never revokes a hash that it mentions.
/// </summary>
internal static partial class RevokedReader
{
    /// <summary>What to do about a line that <see cref="RevokedEntry.IsUndecodable"/>.</summary>
    public const string Undecodable = "it cannot be decoded: retype it, and save the whole file as UTF-8";

    private const char ByteOrderMark = '\uFEFF';

    /// <summary>How many occurrences of <c> #</c> are tried as the start of a comment. Each costs a copy of the line.</summary>
    private const int MaxCuts = 4;

    private static readonly char[] Separators = [' ', ',', ';', '"', '\'', '`', '[', ']', '<', '>', '=', '#'];

    /// <summary>The lines of <paramref name="list"/> that are neither empty nor comments.</summary>
    public static IEnumerable<RevokedEntry> Read(string list)
    {
        foreach (var (index, line) in list.ReplaceLineEndings("\n").Split('\n').Index())
        {
            var cut = Cut(line);
            var isUndecodable = cut.Contains('\uFFFD', StringComparison.Ordinal) || MixedEncodings().IsMatch(line);
            string[] plain = cut.Length > 0 ? RevokedLine.Read(cut).Names : []; // 1
            // In concatenated files, the second file's byte-order mark begins a new line.
            var parts = line.Split(ByteOrderMark).Where(part => Cut(part).Length > 0).ToArray();
            var items = parts.Select(part => Unwrap(Cut(Retype(part)))).Where(item => item.Length > 0).ToArray(); // 2
            var literals = parts.SelectMany(Literals).ToArray(); // 3
            if (plain.Length == 0 && literals.Length == 0 && !isUndecodable)
                continue;
            var names = items.SelectMany(item => RevokedLine.Read(item).Names.Concat(ListedIn(item))).ToArray();
            yield return new RevokedEntry(index + 1, string.Join(' ', items))
            {
                Names = [.. plain.Concat(literals).Concat(names).Distinct()],
                DigestNames = plain,
                Words = [.. literals.Concat(names).Concat(items.SelectMany(WordsOf)).Distinct()],
                Doubt = isUndecodable ? Undecodable : items.Select(FindDoubt).FirstOrDefault(doubt => doubt is not null),
                IsUndecodable = isUndecodable,
            };
        }
    }

    private static IEnumerable<string> ListedIn(string item) => RevokedLine.HasRemark(item) ? [] : RevokedLine.FindFingerprints(item);

    private static string Cut(string line) => $" {line.Replace('\t', ' ')}".Split(" #")[0].Trim();

    private static string Retype(string line) => AnySpace().Replace(Colour().Replace(line, ""), " ");

    private static IEnumerable<string> Literals(string line) =>
        from end in CommentStart().Matches(line).Take(MaxCuts).Select(start => start.Index).Append(line.Length)
        let text = line[..end].Trim()
        from literal in new[] { text, Unwrap(text), RevokedLine.FindClaim(text) }
        where !string.IsNullOrEmpty(literal)
        select literal;

    // Strips the dash, comma and quotes of a YAML or JSON list item.
    private static string Unwrap(string text)
    {
        var item = (text is ['-', ' ' or '\t', .. var rest] ? rest : text).TrimEnd(',').Trim();
        return item switch
        {
            ['"', .. var inner, '"'] => Unescape(inner),
            ['\'', .. var inner, '\''] => inner.Replace("''", "'", StringComparison.Ordinal),
            ['“' or '„' or '‘', .. var inner, '”' or '“' or '’'] => inner,
            _ => item,
        };
    }

    /// <summary>Decodes the JSON escapes in <paramref name="text"/>. Text with an invalid escape, such as <c>CORP\ann</c>, is returned unchanged.</summary>
    public static string Unescape(string text)
    {
        try
        {
            return text.Contains('\\', StringComparison.Ordinal) ? JsonElement.Parse($"\"{text}\"").GetString()! : text;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            return text;
        }
    }

    private static IEnumerable<string> WordsOf(string item) =>
        item.Split(Separators, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(word => word.TrimStart('-').TrimEnd('.', ':'));

    private static string? FindDoubt(string item) =>
        RevokedLine.Read(item).Doubt is { } doubt ? doubt
        : RevokedLine.HasRemark(item) && RevokedLine.FindFingerprints(item).Distinct().Skip(1).Any() ? "only its first hash is used: specify one hash per line"
        : RevokedLine.FindFingerprints(item).Any() ? null
        : item is ['[', _, .., ']'] ? "it is a list: specify one subject, token ID or fingerprint per line"
        : item.EndsWith('*') ? "* is not a wildcard here: list each subject in full"
        : PrintableText.Of(item) != item ? "it contains an invisible character: retype it"
        : SeparateAccent().IsMatch(item) ? "it contains a combining accent, which is rare in tokens: retype it"
        : null;

    [GeneratedRegex(@"\p{Zs}")]
    private static partial Regex AnySpace();

    [GeneratedRegex(@"\e\[[0-9;]*[mK]")]
    private static partial Regex Colour();

    [GeneratedRegex(@"[\p{Zs}\t]#")]
    private static partial Regex CommentStart();

    [GeneratedRegex(@"[A-Za-z][\u0300-\u036F]")]
    private static partial Regex SeparateAccent();

    // An appended line in another encoding decodes without an error. It leaves a NUL, or its line feed is half of a character.
    [GeneratedRegex(@"[\0\u0A00\u0A0D\uFFFE]|(?<![\u0A01-\u0AFF ])[\u0A20-\u0AFF]\z")]
    private static partial Regex MixedEncodings();
}
