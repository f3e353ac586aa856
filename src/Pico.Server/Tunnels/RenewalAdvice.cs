using Pico.Core;
using Pico.Server.Auth;

namespace Pico.Server.Tunnels;

/// <summary>Words the refusal of a tunnel's next token for the operator.</summary>
internal static class RenewalAdvice
{
    private const int MaxReason = 300;

    /// <summary>The reason of <paramref name="refusal"/>, short and printable. It names the key of a <paramref name="token"/> that no key verifies.</summary>
    public static string ReasonOf(TokenResult refusal, string token)
    {
        var reason = refusal.Reason.Length > MaxReason ? $"{refusal.Reason[..MaxReason]}…" : refusal.Reason.TrimEnd('.');
        var namesKey = refusal is { Failure: TokenFailure.UnknownKey, LacksIssuerKeys: false };
        if (refusal.IsKeyMissing && !namesKey && TokenVerifier.TryParse(token, out var parsed, out _) && !string.IsNullOrEmpty(parsed.Kid))
            reason += $" (kid '{TokenVerifier.Cut(parsed.Kid)}')";
        return PrintableText.Of(reason);
    }

    /// <summary>True if <paramref name="token"/> was only refused for being early, and becomes valid before its tunnel's <paramref name="deadline"/>.</summary>
    public static bool IsTemporary(TokenResult refusal, string token, DateTimeOffset? deadline)
    {
        if (refusal.Failure != TokenFailure.NotYetValid || !TokenVerifier.TryParse(token, out var parsed, out _))
            return false;
        return deadline is not { } end || parsed.ValidFrom < end.UtcDateTime;
    }

    /// <summary>What the operator of a workload cluster should do.</summary>
    /// <remarks>Anybody who has a valid token can show any key, so the new one must come from the cluster's API server.</remarks>
    public static string RemedyFor(TokenResult refusal) => refusal switch
    {
        { LacksKeys: true } => "The server cannot fetch all keys: check its log.",
        { IsKeyMissing: true } =>
            "If the cluster has a new signing key, read the keys from its API server and add them to its JWKS. See docs/revoke-and-rotate.md#signing-keys.",
        { Failure: TokenFailure.NotYetValid } => "That cluster's clock is ahead of the servers'. Synchronize the clocks.",
        { Failure: TokenFailure.Expired } => "Synchronize the clocks of that cluster and of the servers.",
        { Failure: TokenFailure.Issuer or TokenFailure.Audience } => "Make the servers' issuer and audience for that cluster match its tokens.",
        _ => "Run 'helm test' in that cluster.",
    };
}
