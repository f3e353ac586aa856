using Pico.Server.Auth.Claims;

namespace Pico.Server.Auth;

/// <summary>Decides whether one verified credential may take the place of another in an open tunnel.</summary>
internal static class RenewalRule
{
    /// <summary>Null if both have the same holder and exactly the same rights, or else what differs.</summary>
    public static string? FindDifference(VerifiedToken current, VerifiedToken renewed)
    {
        if (HolderOf(current) != HolderOf(renewed) || current.Grant?.Cluster != renewed.Grant?.Cluster)
            return "the new token has a different issuer, subject, pod or customer";
        // The rights of a customer or PicoWorkloadCluster are in its resource, which can change while a tunnel is open.
        var hasOwnRights = current is { Customer: "", Grant: null };
        if (hasOwnRights && !current.Endpoints.IsSameAs(renewed.Endpoints))
            return "the new token permits different endpoints";
        return OtherRightsOf(current) == OtherRightsOf(renewed) ? null : "the new token has different limits";
    }

    // Any issuer can write any iss, so the issuer whose key has signed counts too.
    private static (string, string, string, string) HolderOf(VerifiedToken token) => (token.Issuer, token.Principal, token.OtherSubjects, token.Customer);

    // Blanks what may differ. So a property that VerifiedToken gains later must be equal, unless it is added here.
    private static VerifiedToken OtherRightsOf(VerifiedToken token) => token with
    {
        Identity = "",
        Fingerprint = "",
        KeyFingerprint = "",
        Hash = "",
        Names = VerifiedToken.Anonymous.Names,
        Warnings = VerifiedToken.Anonymous.Warnings,
        Endpoints = EndpointPatterns.None,
        Grant = null,
        Key = null,
        IssuedAt = null,
        Expires = null,
        CutOffAt = token.CutOffAt is null ? null : VerifiedToken.LatestExpiry,
    };
}
