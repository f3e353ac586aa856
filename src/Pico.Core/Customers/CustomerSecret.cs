using System.Buffers;
using System.Security.Cryptography;
using System.Text;

namespace Pico.Core.Customers;

/// <summary>
/// The secret that a customer's agent sends as its bearer token: <see cref="Prefix"/> and 256 random bits as 64 hexadecimal digits.
/// A record holds only its hash. Nobody can guess so many bits, so the hash needs no salt and is safe to publish.
/// </summary>
public static class CustomerSecret
{
    /// <summary>The prefix of every secret, which lets secret scanners find it. No JWT has this prefix.</summary>
    public const string Prefix = "pico_secret_";

    /// <summary>How many hexadecimal digits a hash has, and a secret after its prefix.</summary>
    public const int Digits = 64;

    /// <summary>What is wrong with a token that has the prefix, but is not well-formed.</summary>
    public const string Damaged = "the secret is malformed: 64 hex digits must follow its prefix; copy it again";

    /// <summary>The refusal text after a suspended customer's name. Agents and controllers match it, so the text must not change.</summary>
    public const string Suspended = "is suspended; the server's operator can lift that";

    /// <summary>How many digits of a hash its fingerprint has.</summary>
    public const int FingerprintDigits = 16;

    private static readonly SearchValues<char> Hex = SearchValues.Create("0123456789abcdef");

    /// <summary>Makes a new secret.</summary>
    public static string Create() => Prefix + RandomNumberGenerator.GetHexString(Digits, lowercase: true);

    /// <summary>True if <paramref name="token"/> is meant as a secret. It may still be damaged: see <see cref="IsWellFormed"/>.</summary>
    public static bool HasPrefix(ReadOnlySpan<char> token) => token.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>True if <paramref name="token"/> is a whole secret.</summary>
    public static bool IsWellFormed(ReadOnlySpan<char> token) => HasPrefix(token) && IsHash(token[Prefix.Length..]);

    /// <summary>The SHA-256 of the whole text, as <c>printf %s SECRET | sha256sum</c> prints it.</summary>
    public static string Hash(string secret) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(secret)));

    /// <summary>True if <paramref name="text"/> has the form of a hash, in lower case.</summary>
    public static bool IsHash(ReadOnlySpan<char> text) => text.Length == Digits && !text.ContainsAnyExcept(Hex);

    /// <summary>The short name of a credential in status and logs: <c>sha256:</c> and the start of its <paramref name="hash"/>.</summary>
    public static string Fingerprint(string hash) => $"sha256:{hash.AsSpan(0, FingerprintDigits)}";
}
