using System.Security.Cryptography;

namespace Pico.Core.Files;

/// <summary>One block of a PEM text (RFC 7468).</summary>
/// <param name="Label">What follows BEGIN, such as <c>PUBLIC KEY</c>.</param>
/// <param name="Line">The line of BEGIN.</param>
/// <param name="Data">The content.</param>
public sealed record PemBlock(string Label, int Line, byte[] Data)
{
    private const string Begin = "-----BEGIN ";
    private const string End = "-----END ";
    private const string Encrypted = "ENCRYPTED PRIVATE KEY";

    /// <summary>What is left of a boundary after a cut, which NUL marks, or after an editor has changed its dashes.</summary>
    private static readonly string[] Remnants = [End, "--BEG", "--B\0", "--BE\0", "—BEGIN"];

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
        // The framework wants white space around a block. Joined files can have none, or a byte order mark, and a copied value has quotes.
        var spaced = WithoutComments(text).Replace(Begin, $" {Begin}", StringComparison.Ordinal);
        var rest = string.Join(' ', spaced.Split(['\uFEFF', '"', '\''])).AsSpan();
        var blocks = new List<PemBlock>();
        var line = 1;
        while (PemEncoding.TryFind(rest, out var found))
        {
            var before = rest[..found.Location.Start];
            RefuseDamaged(before, line);
            blocks.Add(new(rest[found.Label].ToString(), line + before.Count('\n'), Convert.FromBase64String(rest[found.Base64Data].ToString())));
            line += rest[..found.Location.End].Count('\n');
            rest = rest[found.Location.End..];
        }

        RefuseDamaged(rest, line);
        return blocks;
    }

    /// <summary>The private keys of a file. If there is none, throws a <see cref="FormatException"/> that describes the file's content.</summary>
    public static IReadOnlyList<PemBlock> PrivateKeys(byte[] file)
    {
        var all = ReadAll(InputFile.Decode(file)).Where(b => b.IsPrivateKey).ToList();
        var keys = all.FindAll(b => b.Label is not (Encrypted or "OPENSSH PRIVATE KEY"));
        if (keys.Count > 0)
            return keys;
        throw new FormatException(all.Find(b => b.Label == Encrypted) is { } encrypted
            ? DecryptFirst(encrypted.Line)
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

    // The framework passes over a damaged block in silence.
    private static void RefuseDamaged(ReadOnlySpan<char> skipped, int firstLine)
    {
        var text = skipped.ToString() + '\0';
        if (Remnants.Select(remnant => text.IndexOf(remnant, StringComparison.Ordinal)).Where(index => index >= 0).Order().ToArray() is not [var first, ..])
            return;
        var line = firstLine + skipped[..first].Count('\n');
        throw new FormatException(skipped.Contains("4,ENCRYPTED", StringComparison.Ordinal) // a header of the older encryption (RFC 1421)
            ? DecryptFirst(line)
            : $"the PEM block at line {line} is incomplete or damaged; copy the whole block again, with its line breaks");
    }

    private static string DecryptFirst(int line) => $"the private key at line {line} is encrypted; decrypt it first, for example with 'openssl pkey -in FILE'";
}
