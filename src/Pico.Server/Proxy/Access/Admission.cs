using Pico.Options.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Upstreams.Restarts;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.Access;

/// <summary>
/// Decides who may reach an endpoint, for the lean path, the general path and TCP. It changes and allocates nothing.
/// <code>
///   1 token ─▶ 2 address ─▶ 3 routing ─▶ 4 protocol ─▶ admitted
/// </code>
/// The token comes first, so that anonymous clients cannot discover endpoints, except those that admit browsers or preflights.
/// A private endpoint is judged as one that does not exist, unless the token names it in full. A closed one always is.
/// </summary>
internal static class Admission
{
    /// <summary>True if the caller must verify the client's token before it calls <see cref="Decide"/>.</summary>
    public static bool NeedsToken(in AdmissionFacts facts) => facts.IsPrivate || RulesNeedToken(facts);

    /// <summary>Decides whether the client is admitted, and for which endpoint it counts. That may be one that is <paramref name="offline"/>.</summary>
    public static AdmissionVerdict Decide(in AdmissionFacts facts, OfflineEndpoints offline)
    {
        if (IsHidden(facts) || facts.Policy.IsClosed)
        {
            var unknown = facts with { IsPrivate = false, Endpoint = null, Policy = EndpointPolicy.None, RoutingError = ProxyError.NoAvailableUpstreams };
            return Decide(unknown, offline);
        }

        var error = FindError(facts);
        // A request that is refused for its token does not count as the endpoint's. A TCP connection does.
        var counts = facts.IsTcp || error is not (ProxyError.Unauthorized or ProxyError.TokenExpired or ProxyError.EndpointNotPermitted);
        return new(error, facts.Policy, counts ? facts.Endpoint : null, error == ProxyError.NoAvailableUpstreams ? offline.Find(facts.Name) : null);
    }

    /// <summary>True if the client must not learn that the endpoint exists. Its answer, and what is counted, is that of an unknown endpoint.</summary>
    private static bool IsHidden(in AdmissionFacts facts) => facts.IsPrivate && facts.Token.Token?.Endpoints.Name(facts.Name) != true;

    private static ProxyError FindError(in AdmissionFacts facts)
    {
        if (RulesNeedToken(facts) && ErrorOf(facts.Token, facts.Name) is not ProxyError.None and var refusal) // 1
            return refusal;
        if (!facts.Rule.Admits(facts.Client)) // 2
            return ProxyError.AddressNotPermitted;
        if (facts.RoutingError != ProxyError.None) // 3
            return facts.RoutingError;
        return facts.IsTcp == (facts.Protocol == EndpointProtocol.Tcp) ? ProxyError.None : ProxyError.ProtocolMismatch; // 4
    }

    private static bool RulesNeedToken(in AdmissionFacts facts)
    {
        var isExempt = facts.IsPreflight && facts.Rule.PassesPreflights;
        var byEndpoint = facts.Rule.NeedsToken && !isExempt;
        var byOperator = facts.PortNeedsToken && !(isExempt && facts.PortAllowsPreflights);
        return byEndpoint || byOperator;
    }

    private static ProxyError ErrorOf(in TokenResult result, ReadOnlySpan<char> name)
    {
        if (!result.IsValid)
            return result is { IsJudged: true, Failure: TokenFailure.Expired } ? ProxyError.TokenExpired : ProxyError.Unauthorized;
        return name.IsEmpty || result.Token.Endpoints.Permit(name) ? ProxyError.None : ProxyError.EndpointNotPermitted;
    }
}
