using System.Buffers.Text;
using System.Security.Cryptography;

namespace Pico.Options.Files;

/// <summary>One block of a PEM text (RFC 7468). The framework passes over a damaged block in silence, so blocks are found here.</summary>
/// <param name="Label">What follows BEGIN, such as <c>PUBLIC KEY</c>.</param>
/// <param name="Line">The line of BEGIN.</param>
/// <param name="Data">The content.</param>
public sealed record PemBlock(string Label, int Line, byte[] Data)
{
    private const string Dashes = "-----";
    private const string Begin = "-----BEGIN ";
    private const string End = "-----END ";
    private const string Encrypted = "ENCRYPTED PRIVATE KEY";
    private const int MaxLabel = 40;

    /// <summary>True for a private key in any form.</summary>
    public bool IsPrivateKey => Label.EndsWith("PRIVATE KEY", StringComparison.Ordinal);

    /// <summary>The block alone, as the framework reads it.</summary>
    public string ToPem() => PemEncoding.WriteString(Label, Data);

    /// <summary>The block's name in a message; never its content.</summary>
    public override string ToString() => $"the PEM block that begins at line {Line} ({Label})";

    /// <summary>As many blocks as <paramref name="text"/> has BEGIN lines outside comments. Throws <see cref="FormatException"/> with the line of one that is not whole.</summary>
    public static IReadOnlyList<PemBlock> ReadAll(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var rest = WithoutComments(text).AsSpan();
        var blocks = new List<PemBlock>();
        for (var line = 1; ;)
        {
            var begin = rest.IndexOf(Begin);
            var between = begin < 0 ? rest : rest[..begin];
            if (between.IndexOf(End) is >= 0 and var stray)
                throw new FormatException($"the PEM block that ends at line {line + rest[..stray].Count('\n')} has no BEGIN line; copy the whole block again");
            // A file may be cut within the word, and an editor may have changed the dashes.
            if (between.Contains("--BEG", StringComparison.Ordinal) || between.EndsWith("--B", StringComparison.Ordinal) || between.EndsWith("--BE", StringComparison.Ordinal)
                || between.Contains("—BEGIN", StringComparison.Ordinal))
                throw new FormatException($"a BEGIN line after line {line} is malformed; copy the whole PEM block again");
            if (begin < 0)
                return blocks;
            line += between.Count('\n');
            rest = rest[(begin + Begin.Length)..];
            blocks.Add(Read(rest, line, out var length));
            line += rest[..length].Count('\n');
            rest = rest[length..];
        }
    }

    /// <summary>The private keys of a file. If there is none, throws a <see cref="FormatException"/> that describes the file's content.</summary>
    public static IReadOnlyList<PemBlock> PrivateKeys(byte[] file)
    {
        var all = ReadAll(InputFile.Decode(file)).Where(b => b.IsPrivateKey).ToList();
        var keys = all.FindAll(b => b.Label is not (Encrypted or "OPENSSH PRIVATE KEY"));
        if (keys.Count > 0)
            return keys;
        throw new FormatException(all.Find(b => b.Label == Encrypted) is { } encrypted
            ? $"the private key at line {encrypted.Line} is encrypted; decrypt it first, for example with 'openssl pkey -in FILE'"
            : CredentialKind.Explain(file, "it contains no PEM private key block, such as -----BEGIN PRIVATE KEY-----"));
    }

    // A # before BEGIN alone takes the whole block out. To refuse that would keep a revoked key in force.
    private static string WithoutComments(string text)
    {
        var lines = text.ReplaceLineEndings("\n").Split('\n');
        var isTakenOut = false;
        for (var i = 0; i < lines.Length; i++)
        {
            var line = lines[i].TrimStart();
            if (line.Contains(Begin, StringComparison.Ordinal))
                isTakenOut = line.StartsWith('#') && line.TrimStart('#').TrimStart().StartsWith(Begin, StringComparison.Ordinal);
            if (isTakenOut || line.StartsWith('#'))
                lines[i] = "";
            isTakenOut &= !line.Contains(End, StringComparison.Ordinal);
        }

        return string.Join('\n', lines);
    }

    private static PemBlock Read(ReadOnlySpan<char> rest, int line, out int length)
    {
        var labelLength = rest.IndexOf(Dashes);
        var label = labelLength is > 0 and <= MaxLabel ? rest[..labelLength].ToString() : "";
        if (label.Split(' ').Any(word => word.Length == 0 || !word.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '#' or '-')))
            throw Broken("has a malformed BEGIN line");
        var last = End + label + Dashes;
        var body = rest[(labelLength + Dashes.Length)..];
        var end = body.IndexOf(last);
        if (end < 0 || body[..end].Contains(Begin, StringComparison.Ordinal))
            throw Broken($"has no END line ({last})");
        length = labelLength + Dashes.Length + end + last.Length;
        body = body[..end];
        // The older form of encryption has headers (RFC 1421).
        if (body.Contains("4,ENCRYPTED", StringComparison.Ordinal))
            return new(Encrypted, line, []);
        if (body.Contains(@"\n", StringComparison.Ordinal))
            throw Broken(@"has \n instead of line breaks");
        return Base64.IsValid(body) ? new(label, line, Convert.FromBase64String(body.ToString())) : throw Broken("is not valid base64");

        FormatException Broken(string how) => new($"the PEM block that begins at line {line} {how}; copy the whole block again");
    }
}
