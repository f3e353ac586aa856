using System.Text;
using Microsoft.Extensions.Logging;
using Pico.Model.Customers;
using Pico.Server.Auth.Catalog;
using Pico.Server.Auth.Claims;
using Pico.Server.Auth.Inspecting;
using Pico.Server.Auth.Issuers;
using Pico.Server.Auth.WorkloadClusters;

namespace Pico.Server.Auth.Customers;

/// <summary>
/// Verifies the tokens of ServiceAccounts that are clients of the client proxy or <c>forward</c>.
/// Such a token counts as explicitly naming the endpoints of each resource
/// whose <c>clients</c> lists its account. Every check reads the current resources, so changes also apply to connected clients.
/// </summary>
/// <param name="settings">Has the audience of these tokens, and the cluster's keys.</param>
/// <param name="proxy">The proxy port's token verifier. Its revocation list and refusal counts cover ServiceAccounts too.</param>
/// <param name="clusters">Tells whether the workload clusters are loaded.</param>
/// <param name="catalog">Lists each endpoint's clients.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">The log.</param>
internal sealed class ClientAccounts(
    AuthSettings settings, TokenGate proxy, WorkloadClusterStore clusters, EndpointCatalog catalog, TimeProvider time, ILogger logger)
{
    private static readonly TokenResult ClustersNotKnown =
        TokenResult.Refused(TokenFailure.CustomersNotKnown, "this server has not loaded the PicoWorkloadClusters yet");

    /// <summary>Checks signature, lifetime and audience. The owner of this instance starts and disposes of this verifier.</summary>
    public TokenGate Gate { get; } = new(
        new(), "proxy.client-audience", time, logger, [IssuerOptions.OfThisCluster(settings.ClientAudience)], settings.Platform);

    /// <summary>True if the token in <paramref name="authorization"/> claims <c>proxy.client-audience</c>. Only this class may then verify it.</summary>
    public bool Handles(string authorization) =>
        Gate.Find(Encoding.UTF8.GetBytes(authorization)) is not null || Says(authorization, token => token.Audience.Contains(settings.ClientAudience));

    /// <summary>
    /// Returns advice for a refusal if <paramref name="authorization"/> holds a ServiceAccount's token, such as a pod's default token; otherwise null.
    /// Call it only if <c>Judges</c> is false. The advice reveals no endpoint.
    /// </summary>
    public string? ExplainAudience(string authorization) =>
        Says(authorization, token => token.Claim("sub")?.StartsWith("system:serviceaccount:", StringComparison.Ordinal) == true)
            ? $"This ServiceAccount token is not accepted, because its audience is not '{settings.ClientAudience}'. Use a projected token with that audience."
            : null;

    /// <summary>Verifies an <c>Authorization</c> value for which <see cref="Handles"/> is true.</summary>
    public async ValueTask<TokenResult> VerifyAsync(string authorization, CancellationToken cancellationToken)
    {
        var result = Gate.Find(Encoding.UTF8.GetBytes(authorization)) is { } known
            ? TokenResult.Valid(known)
            : await Gate.VerifyAsync(authorization, cancellationToken);
        // Until the records are loaded, the client should try another node, and must not be told that no record lists its account.
        if (result.IsValid && FindWait() is { } wait)
            result = wait;
        if (!result.IsValid)
            return proxy.Count(result);
        var account = result.Token.Account;
        var token = result.Token with
        {
            IsClientAccount = true,
            Endpoints = EndpointPatterns.Following(id => CustomerClients.Admit(catalog.Find(id).Clients, account)),
        };
        return proxy.FindWithdrawal(token) is { } withdrawal ? proxy.Count(withdrawal) : TokenResult.Valid(token);
    }

    /// <summary>Why <paramref name="token"/> does not reach <paramref name="endpointId"/>. The text is the same whether or not that exists.</summary>
    public static string ExplainUnlisted(VerifiedToken token, string endpointId) =>
        $"no PicoEndpoint, PicoCustomer or PicoWorkloadCluster lists {token.Account} for the endpoint '{endpointId}'. "
        + $"Check the ID's spelling, and ask its owner to add 'clients: [{token.Account}]' to the PicoEndpoint's spec.access, "
        + "the PicoCustomer's spec, or the item in the PicoWorkloadCluster's spec.endpoints";

    private TokenResult? FindWait()
    {
        if (catalog.Customers.AwaitsList)
            return CustomerStore.NotKnown;
        return clusters.IsKnown ? null : ClustersNotKnown;
    }

    private static bool Says(string authorization, Func<DecodedToken, bool> condition)
    {
        try
        {
            return TokenGate.TokenOf(authorization) is { Length: <= TokenVerifier.MaxTokenLength } text
                && DecodedToken.TryDecode(text) is { } token
                && condition(token);
        }
        catch (InvalidOperationException)
        {
            return false; // its claims have text that is no valid Unicode
        }
    }
}
