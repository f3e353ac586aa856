namespace Pico.Server.Auth.Revocation;

/// <summary>One line of a revoked list, as <see cref="RevokedReader"/> has read it.</summary>
/// <param name="Number">The line's number, from 1.</param>
/// <param name="Text">The line without its comment, and without a list's dash, quotes and comma.</param>
internal sealed record RevokedEntry(int Number, string Text)
{
    /// <summary>The subjects, token IDs and fingerprints that it revokes.</summary>
    public required string[] Names { get; init; }

    /// <summary>
    /// The names hashed into the digest by which nodes compare lists. Every Pico version reads these from the line, so nodes agree during an upgrade.
    /// </summary>
    public required string[] DigestNames { get; init; }

    /// <summary>The line's words. If a token's subject or ID equals one, ignoring case, the line may have been meant for that token.</summary>
    public required string[] Words { get; init; }

    /// <summary>Why the line probably revokes nothing, or null. The text never quotes the line, which may be most of a secret.</summary>
    public string? Doubt { get; init; }

    /// <summary>True if the line's bytes are invalid in the file's encoding.</summary>
    public bool IsUndecodable { get; init; }
}
