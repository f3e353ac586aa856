using System.Formats.Asn1;
using System.Text;

namespace Pico.Core.Files;

/// <summary>What a file with a credential is, by its content: PEM, JWK, DER or SSH. What is none of them may be a shared secret.</summary>
/// <param name="Name">What it is, with its article.</param>
/// <param name="Advice">Where it belongs, or how it gets a form that Pico reads.</param>
/// <param name="IsPrivate">True if only its owner is meant to have it.</param>
public sealed record CredentialKind(string Name, string Advice, bool IsPrivate = false)
{
    /// <summary>Stands in <see cref="Advice"/> for the options of a port, such as <c>admin.auth</c>.</summary>
    public const string AnyPort = "*.auth";

    private const string PublicKeyFiles = AnyPort + ".public-key-files";
    private const int ShortestRun = 56;
    private const byte Integer = 0x02, Bits = 0x03, Octets = 0x04, Identifier = 0x06, Sequence = 0x30, Explicit = 0xA0;

    /// <summary>A JSON Web Key, or a set of them.</summary>
    public static CredentialKind Jwk { get; } = new("a JSON Web Key or key set", $"pass it to {AnyPort}.jwks-file");

    /// <summary>What <paramref name="file"/> is, also under one layer of base64, as Kubernetes and identity providers show keys. Null if it is of no known kind.</summary>
    public static CredentialKind? Of(byte[] file)
    {
        var text = InputFile.Decode(file);
        if ((OfDer(file) ?? OfText(text)) is { } kind)
            return kind;
        return Base64Runs(text).Select(inner => OfDer(inner) ?? OfText(InputFile.Decode(inner))).FirstOrDefault(k => k is not null) is { } wrapped
            ? new($"{wrapped.Name} in base64", $"decode it with 'base64 -d', then {wrapped.Advice}", wrapped.IsPrivate)
            : null;
    }

    /// <summary>Adds to <paramref name="lack"/> what <paramref name="file"/> is and where it belongs, if that is known.</summary>
    public static string Explain(byte[] file, string lack) => Of(file) is { } kind ? $"{lack}: it is {kind.Name}; {kind.Advice}" : lack;

    /// <summary>What a PEM block with <paramref name="label"/> is, if it has certificates in a form that Pico does not read; else null.</summary>
    public static CredentialKind? OfUnreadBlock(string label) => label switch
    {
        "TRUSTED CERTIFICATE" or "X509 CERTIFICATE" => new("a certificate in OpenSSL's own format", "convert it with 'openssl x509 -in FILE'"),
        "PKCS7" => new("a PKCS #7 certificate bundle", "convert it with 'openssl pkcs7 -print_certs -in FILE'"),
        _ => null,
    };

    // A key may stand after NAME=, under a comment or in a document. A run begins with a long word and goes on over line ends.
    private static IEnumerable<byte[]> Base64Runs(string text)
    {
        var run = new StringBuilder();
        foreach (var c in text.Append('='))
        {
            if (char.IsAsciiLetterOrDigit(c) || c is '+' or '/' or '-' or '_')
            {
                run.Append(c switch { '-' => '+', '_' => '/', _ => c });
            }
            else if (run.Length < ShortestRun)
            {
                run.Clear();
            }
            else if (!char.IsWhiteSpace(c))
            {
                yield return Convert.FromBase64String(run.Append('A', -run.Length & 3).ToString());
                run.Clear();
            }
        }
    }

    private static CredentialKind? OfText(string text)
    {
        if (Has("BEGIN OPENSSH PRIVATE KEY") || Has("PuTTY-User-Key-File"))
            return new("an SSH private key", "convert a copy with 'ssh-keygen -p -m PKCS8 -f COPY', or create a key with 'pico token key'", IsPrivate: true);
        // The base64 of an SSH key begins with the name of its kind.
        if (Has("AAAAB3NzaC1") || Has("AAAAC3NzaC1") || Has("AAAAE2VjZHNh") || Has("@openssh.com AAAA"))
            return new("an SSH public key", $"convert it with 'ssh-keygen -e -m PKCS8 -f FILE' and pass the result to {PublicKeyFiles}");
        if (Has("{") && (Has("\"kty\"") || Has("\"keys\"")))
            return Jwk;
        if (Has("{") && Has("\"jwks_uri\""))
            return new("an issuer's discovery document", $"pass its jwks_uri value to {AnyPort}.jwks-url");
        if (Has("PRIVATE KEY-----"))
            return new(
                "a PEM private key",
                $"pass it to 'pico token mint --key' or a key-file option, and its public key ('openssl pkey -pubout -in FILE') to {PublicKeyFiles}",
                IsPrivate: true);
        if (Has("BEGIN CERTIFICATE REQUEST"))
            return new("a certificate signing request", "use the certificate that the CA issued for it");
        if (Has("BEGIN CERTIFICATE") || Has("END CERTIFICATE"))
            return new("a PEM certificate", $"pass it to {PublicKeyFiles}, or to a certificate-file or ca-file option");
        if (Has("BEGIN PUBLIC KEY") || Has("PUBLIC KEY--"))
            return new("a PEM public key", $"pass it to {PublicKeyFiles}");
        return text.Split("-----BEGIN", 2) is [_, var block]
            ? OfUnreadBlock(block.Split("-----", 2)[0].Trim()) ?? new("an unsupported type of PEM data", "specify a key or a certificate")
            : null;

        bool Has(string part) => text.Contains(part, StringComparison.Ordinal);
    }

    // The members' tags tell the structures apart. Random bytes have one of these shapes less than once in a billion.
    private static CredentialKind? OfDer(ReadOnlySpan<byte> file) => Members(file) switch
    {
        [Sequence, Bits] or [Integer, Integer] =>
            new("a DER public key", $"convert it with 'openssl pkey -pubin -inform DER -in FILE' and pass the result to {PublicKeyFiles}"),
        [Sequence, Sequence, Bits] => new("a DER certificate", "convert it with 'openssl x509 -inform DER -in FILE'"),
        [Identifier, Explicit] => new("a PKCS #7 certificate bundle", "convert it with 'openssl pkcs7 -inform DER -print_certs -in FILE'"),
        [Integer, Sequence] or [Integer, Sequence, Sequence] => new("a PFX (PKCS #12) file", "convert it with 'openssl pkcs12 -nodes -in FILE'", IsPrivate: true),
        [Integer, Sequence, Octets, ..] or [Integer, Octets, ..] or [Integer, Integer, Integer, ..] or [Sequence, Octets] =>
            new("a DER private key", "convert it with 'openssl pkey -inform DER -in FILE'", IsPrivate: true),
        _ => null,
    };

    private static List<byte> Members(ReadOnlySpan<byte> file)
    {
        var tags = new List<byte>();
        try
        {
            if (file is not [Sequence, ..] || !AsnDecoder.TryReadEncodedValue(file, AsnEncodingRules.BER, out _, out var start, out var length, out _))
                return [];
            for (var rest = file.Slice(start, length); !rest.IsEmpty; rest = rest[length..])
            {
                AsnDecoder.ReadEncodedValue(rest, AsnEncodingRules.BER, out _, out _, out length);
                tags.Add(rest[0]);
            }

            return tags;
        }
        catch (AsnContentException)
        {
            return [];
        }
    }
}
