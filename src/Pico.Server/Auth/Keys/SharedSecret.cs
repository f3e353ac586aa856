using System.Text;
using Microsoft.IdentityModel.Tokens;
using Pico.Options;
using Pico.Options.Files;

namespace Pico.Server.Auth.Keys;

/// <summary>Reads a shared secret: its text as UTF-8, without white space at the end. Where other programs read the same file otherwise, their reading verifies too.</summary>
internal static class SharedSecret
{
    /// <summary>RFC 7518, section 3.2.</summary>
    public const int MinBytes = 32;

    /// <summary>The text that Pico signs with.</summary>
    public static string Text(byte[] file) => InputFile.Decode(file, Encoding.UTF8).TrimEnd();

    /// <summary>The readings of an option's value, Pico's own first. Throws <see cref="FormatException"/> when there is none.</summary>
    public static IReadOnlyList<SecurityKey> OfOption(string text, ICollection<string> notes) =>
        Read(Encoding.UTF8.GetBytes(text), text.TrimEnd(), notes) is { Count: > 0 } keys ? keys : throw new FormatException(notes.FirstOrDefault() ?? "the secret is empty");

    /// <summary>
    /// The candidate secrets in a file; none if it is too short or has only comments. Adds warnings to <paramref name="notes"/>. Throws
    /// <see cref="FormatException"/> for public material, with which anyone could sign tokens.
    /// </summary>
    public static IReadOnlyList<SecurityKey> OfFile(byte[] file, ICollection<string> notes) => Read(file, Text(file), notes);

    private static List<SecurityKey> Read(byte[] file, string own, ICollection<string> notes)
    {
        var text = InputFile.Decode(file).Trim();
        // A secret may begin with # too, so a comment has a blank behind it.
        if (text.Length == 0 || (text.StartsWith("# ", StringComparison.Ordinal) && InputFile.IsBlank(text)))
            return [];
        if (Secrets.IsPlaceholder(text))
            throw new FormatException(Secrets.PlaceholderProblem);
        var kind = CredentialKind.Of(file);
        if (kind is { IsPrivate: false })
            throw new FormatException($"it is {kind.Name}, not a secret; {kind.Advice}");

        // HMAC pads a key with zeros, so zeros alone are the empty key.
        if (text.All(c => c == '\0'))
            throw new FormatException("it contains only zero bytes; create a secret with 'pico token key --algorithm HS256'");

        List<byte[]> readings = [Encoding.UTF8.GetBytes(own), Encoding.UTF8.GetBytes(text)];
        var isBinary = own.Any(c => c == '\uFFFD' || (char.IsControl(c) && !char.IsWhiteSpace(c)));
        if (isBinary)
            readings.AddRange(file, file.AsSpan().TrimEnd("\r\n"u8).ToArray());
        List<SecurityKey> keys = [.. readings.Where(r => r.Length >= MinBytes).DistinctBy(r => Convert.ToHexString(r)).Select(r => new SymmetricSecurityKey(r))];
        if (keys.Count == 0)
            notes.Add($"the secret has {readings[0].Length} bytes; at least {MinBytes} are required (RFC 7518, section 3.2)");
        else if (kind is not null)
            notes.Add($"it is {kind.Name}, but is treated as a shared secret here; {kind.Advice}");
        else if (isBinary)
            notes.Add(
                "the secret is not valid UTF-8, so both its raw bytes and their weaker text form are accepted. "
                + "Replace it using 'pico token key --algorithm HS256'");
        else if (Oddity(own, text) is { } oddity)
            notes.Add(oddity);
        return keys;
    }

    private static string? Oddity(string own, string trimmed) => trimmed switch
    {
        ['{', .., '}'] or ['<', .., '>'] or ['e', 'y', 'J', ..] or ['h', 't', 't', 'p', ..] =>
            "the secret looks like a document, a token or a URL; anyone who knows it can create tokens",
        _ when trimmed.AsSpan().ContainsAny('\r', '\n') => "multiple lines are treated as one secret; put each secret in a separate file",
        ['"', .., '"'] or ['\'', .., '\''] => "the surrounding quotes are treated as part of the secret",
        // Base64 has = at its end only.
        _ when trimmed.TrimEnd('=').Split('=', 2) is [{ Length: > 0 } name, _] && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or ' ') =>
            "the secret looks like a variable assignment, and NAME= is treated as part of it",
        _ when own != trimmed => "the secret has leading whitespace; both the trimmed and untrimmed forms are accepted",
        _ => null,
    };
}
