namespace Pico.Server.Auth.Ownership;

/// <summary>
/// Decides who may register an endpoint ID. (1) A claimed ID is reserved for its namespace, and for other issuers' tokens that name it in full. (2)
/// An unclaimed ID is open to all of the cluster's ServiceAccounts, or with <see cref="UnclaimedPolicy.Prefix"/> to the namespace that prefixes it.
/// (3) Until the claims are known, a token must name the ID in full. (4) So it must for a remote endpoint, which no ServiceAccount of
/// this cluster gets. Without a source of claims, tokens alone decide.
/// </summary>
internal sealed class EndpointOwnership(IEndpointClaims? knownClaims, UnclaimedPolicy unclaimed)
{
    private const string Code = "endpoint_not_permitted";

    /// <summary>Null if the agent with <paramref name="token"/> may have <paramref name="endpointId"/>, else the reason.</summary>
    public string? Judge(VerifiedToken token, string endpointId)
    {
        if (!token.Endpoints.Permit(endpointId))
            return $"{Code}: the token does not permit '{endpointId}', but {token.Endpoints}";
        if (knownClaims is not { } claims || token == VerifiedToken.Anonymous || token.Endpoints.Name(endpointId))
            return null;
        if (!claims.Known.IsCompletedSuccessfully)
            return $"{Code}: which namespace has endpoint {endpointId} is not known yet: this server could not read PicoEndpoints so far"; // 3
        if (claims.Remotes?.Find(endpointId) is not null) // 4
        {
            return token.Namespace.Length > 0
                ? $"{Code}: endpoint {endpointId} is remote: no ServiceAccount may register it, only a token that names it in full"
                : $"{Code}: endpoint {endpointId} is remote: a token must name it in full, and this one permits {token.Endpoints}";
        }

        if (claims.OwnerOf(endpointId) is { } owner)
            return token.Namespace == owner ? null : $"{Code}: endpoint {endpointId} belongs to namespace {owner}{Hint(token)}"; // 1
        return unclaimed == UnclaimedPolicy.Open || token.Namespace.Length == 0 || BeginsWith(endpointId, token.Namespace) // 2
            ? null
            : $"{Code}: endpoint {endpointId} is claimed by no PicoEndpoint of namespace {token.Namespace}; without one it must begin with '{token.Namespace}-'";
    }

    private static string Hint(VerifiedToken token) => token.Namespace.Length > 0 ? "" : "; a token of another issuer has to name it in full";

    private static bool BeginsWith(string endpointId, string @namespace) =>
        endpointId.StartsWith(@namespace, StringComparison.OrdinalIgnoreCase) && (endpointId.Length == @namespace.Length || endpointId[@namespace.Length] == '-');
}
