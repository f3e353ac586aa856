using System.Text.RegularExpressions;
using Pico.Core.Customers;

namespace Pico.Server.Auth.Revocation;

/// <summary>
/// One line of a <c>revoked-file</c>. People paste what they have at hand, and then believe that it is revoked. So a line may hold a token,
/// a secret, a hash or a fingerprint in any form that Pico or <c>sha256sum</c> prints. The line also always counts as a subject or <c>jti</c>.
/// </summary>
/// <param name="Names">The subjects, token IDs and fingerprints that it revokes.</param>
/// <param name="Doubt">Why the line probably revokes nothing, or null. The text never quotes the line, which may be most of a secret.</param>
internal readonly partial record struct RevokedLine(string[] Names, string? Doubt = null)
{
    /// <summary>Reads a line that has no comment and no white space at its ends.</summary>
    public static RevokedLine Read(string line)
    {
        if (Secret().Match(line) is { Success: true, Value: var secret })
        {
            var doubt = CustomerSecret.IsWellFormed(secret) ? null : CustomerSecret.Damaged;
            return new([CustomerSecret.Fingerprint(CustomerSecret.Hash(secret))], doubt);
        }

        if (Jwt().Match(line) is { Success: true, Groups: var parts })
            return new([VerifiedToken.FingerprintOf(parts["header"].Value, parts["payload"].Value)]);
        if (NamedClaim().Match(line) is { Success: true } claim)
            return new([line, claim.Groups["name"].Value]);
        if (Hash().Match(line) is { Success: true } hash)
            return new([line, CustomerSecret.Fingerprint(hash.Groups["digits"].Value.ToLowerInvariant())]);
        return new([line], FindDoubt(line));
    }

    /// <summary>The fingerprints of all secrets, tokens and hashes in <paramref name="line"/>. <see cref="Read"/> gives only the first.</summary>
    public static IEnumerable<string> FindFingerprints(string line) =>
        Secret().Matches(line).Concat(Jwt().Matches(line)).Concat(NamedClaim().IsMatch(line) ? [] : Hash().Matches(Secret().Replace(line, " ")))
            .Select(item => Read(item.Value).Names[^1]);

    /// <summary>
    /// True if <paramref name="line"/> has words beside its secrets, tokens and hashes.
    /// It may then name a replacement too, so the caller revokes only the first match.
    /// </summary>
    public static bool HasRemark(string line) => Remark().IsMatch(Hash().Replace(Secret().Replace(WholeJwt().Replace(line, " "), " "), " "));

    /// <summary>The subject or token ID in a line that <c>pico token inspect</c> has printed; null for any other line.</summary>
    public static string? FindClaim(string line) =>
        NamedClaim().Match(line) is not { Success: true } claim ? null
        : line.StartsWith('"') ? RevokedReader.Unescape(claim.Groups["name"].Value)
        : claim.Groups["name"].Value;

    /// <summary>The hash in a line of <c>sha256sum</c>; null for any other line.</summary>
    public static string? FindChecksum(string line) => Checksum().Match(line) is { Success: true } sum ? sum.Value.ToLowerInvariant() : null;

    private static string? FindDoubt(string line) =>
        NearHash().IsMatch(line)
            ? $"it looks like a malformed hash: use sha256: followed by {CustomerSecret.FingerprintDigits} or {CustomerSecret.Digits} hexadecimal digits"
        : line.StartsWith("eyJ", StringComparison.Ordinal) ? "it looks like part of a token: put the whole token on one line, or use its fingerprint"
        : line.Contains("  ", StringComparison.Ordinal) ? "it has several columns: specify one subject, token ID or fingerprint per line"
        : null;

    [GeneratedRegex(CustomerSecret.Prefix + @"\w*")]
    private static partial Regex Secret();

    [GeneratedRegex(@"(?<![\w-])(?<header>eyJ[\w-]*)\.(?<payload>[\w-]+)\.")]
    private static partial Regex Jwt();

    [GeneratedRegex(@"(?<![\w-])eyJ[\w.-]*")]
    private static partial Regex WholeJwt();

    [GeneratedRegex("""[^ ,;"'\[\]]""")]
    private static partial Regex Remark();

    [GeneratedRegex("^[0-9a-f]{64}(?= [ *].)", RegexOptions.IgnoreCase)]
    private static partial Regex Checksum();

    // Matches a subject or token ID as pico token inspect prints it, in text or JSON.
    [GeneratedRegex("""^(?:(?:subject|token ID) {2,}(?<name>.+)|"(?:subject|tokenId)": *"(?<name>[^"]+)",?)$""")]
    private static partial Regex NamedClaim();

    // A whole hash anywhere, the start of one after its label, or a fingerprint's digits alone.
    [GeneratedRegex(@"\b(?<digits>[0-9a-f]{64})\b|\bsha-?256\W+(?<digits>[0-9a-f]{16,})\b|^(?<digits>[0-9a-f]{16})$", RegexOptions.IgnoreCase)]
    private static partial Regex Hash();

    // Bare hex matches only from 48 digits, because token IDs often have 32 or 40.
    [GeneratedRegex(@"\b(sha-?256|fingerprint)\b|\b[0-9a-f]{48,}\b|^\w{64}$", RegexOptions.IgnoreCase)]
    private static partial Regex NearHash();
}
