using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Pico.Core;
using Pico.Server.Auth.Claims;

namespace Pico.Server.Auth.Issuers;

/// <summary>
/// Reads the token of a Kubernetes ServiceAccount, whose signature is good:
/// <c>{"kubernetes.io": {"namespace": "shop", "serviceaccount": {"name": "orders"}, "pod": {"name": "orders-1", "uid": "…"}}}</c>.
/// </summary>
internal static class ServiceAccountToken
{
    private const string Claim = "kubernetes.io";

    /// <summary>What the token permits by the rules of <paramref name="issuer"/>, or why it is refused.</summary>
    public static TokenResult Read(JsonWebToken token, JsonElement claims, IssuerOptions issuer)
    {
        if (!claims.TryGetProperty(Claim, out var kubernetes) || kubernetes.TextOf("namespace") is not { Length: > 0 } @namespace)
        {
            return TokenResult.Refused(
                TokenFailure.Malformed, $"the token is not a ServiceAccount token from issuer '{issuer.Name}': it has no '{Claim}' claim with a namespace");
        }

        var account = kubernetes.Member("serviceaccount").TextOf("name") ?? "";
        var pod = kubernetes.TryGetProperty("pod", out var of) ? of : default;
        var name = $"{(issuer.IsLocal ? "" : issuer.Name + "/")}{@namespace}/{account}";
        return TokenResult.Valid(new VerifiedToken
        {
            Subject = TokenVerifier.Cut(name),
            Names = [name],
            // A token is renewed again and again: what is counted is the pod, else the account.
            Identity = $"sa:{issuer.Name} {TokenVerifier.Cut(@namespace)}/{TokenVerifier.Cut(account)} {TokenVerifier.Cut(pod.TextOf("uid") ?? "")}",
            Expires = TokenVerifier.Expires(token),
            Namespace = issuer.IsLocal ? @namespace : "",
            Account = $"{@namespace}/{account}",
            AccountNamespace = @namespace,
            Endpoints = issuer.IsLocal ? EndpointPatterns.All : EndpointsOf(issuer, @namespace),
        });
    }

    /// <summary>What a namespace may register. A rule for it in another spelling only narrows, as a claim in another spelling does.</summary>
    public static EndpointPatterns EndpointsOf(IssuerOptions issuer, string @namespace) => issuer.Namespaces
        .Where(rule => rule.Key != @namespace && rule.Key.Trim().Equals(@namespace, StringComparison.OrdinalIgnoreCase))
        .Aggregate(
            Parse(issuer.Namespaces.GetValueOrDefault(@namespace) ?? issuer.Namespaces.GetValueOrDefault("*")),
            (patterns, rule) => patterns.NarrowedBy(Parse(rule.Value)));

    private static EndpointPatterns Parse(IReadOnlyList<string>? endpoints) =>
        endpoints is not null && EndpointPatterns.TryParse([.. endpoints], out var patterns, out _) ? patterns : EndpointPatterns.None;
}
