using System.Text;
using Microsoft.IdentityModel.Tokens;
using Pico.Core;
using Pico.Core.Files;

namespace Pico.Server.Auth.Keys;

/// <summary>
/// Reads a shared secret. One file is one key: its bytes, without trailing white space if they are text.
/// With a byte order mark, it is that text as UTF-8.
/// </summary>
internal static class SharedSecret
{
    /// <summary>RFC 7518, section 3.2.</summary>
    public const int MinBytes = 32;

    /// <summary>The key in an option's value. Throws <see cref="FormatException"/> when there is none.</summary>
    public static IReadOnlyList<SecurityKey> OfOption(string text, ICollection<string> notes) => [Require(Encoding.UTF8.GetBytes(text), notes)];

    /// <summary>The key in <paramref name="file"/>. Throws <see cref="FormatException"/> when there is none.</summary>
    public static SymmetricSecurityKey Require(byte[] file, ICollection<string> notes) =>
        OfFile(file, notes) is [SymmetricSecurityKey key] ? key : throw new FormatException(notes.FirstOrDefault() ?? "the secret is empty");

    /// <summary>
    /// The key in a file; none if it is too short or has only comments. Adds warnings to <paramref name="notes"/>. Throws
    /// <see cref="FormatException"/> for public material, with which anyone could sign tokens.
    /// </summary>
    public static IReadOnlyList<SecurityKey> OfFile(byte[] file, ICollection<string> notes)
    {
        var own = InputFile.Decode(file).TrimEnd();
        var text = own.TrimStart();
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

        // Decoding would replace each invalid byte with the same character, and leave a weaker key. Random bytes can also begin like a byte order mark.
        var isBinary = own.Any(c => c == '\uFFFD' || (char.IsControl(c) && !char.IsWhiteSpace(c)));
        var key = isBinary ? file : Encoding.UTF8.GetBytes(own);
        if (key.Length < MinBytes)
        {
            notes.Add($"the secret has {key.Length} bytes; at least {MinBytes} are required (RFC 7518, section 3.2)");
            return [];
        }

        if (kind is not null)
            notes.Add($"it is {kind.Name}, but is treated as a shared secret here; {kind.Advice}");
        else if (isBinary && file is [.., (byte)'\n'])
            notes.Add("the secret is binary, so its final line break is part of the key; if your signer drops it, remove it from the file");
        else if (!isBinary && Oddity(own, text) is { } oddity)
            notes.Add(oddity);
        return [new SymmetricSecurityKey(key)];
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
        _ when own != trimmed => "the leading whitespace is treated as part of the secret",
        _ => null,
    };
}
