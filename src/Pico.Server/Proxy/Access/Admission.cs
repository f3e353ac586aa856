using Pico.Options.Endpoints;
using Pico.Server.Auth;
using Pico.Server.Errors;
using Pico.Server.Proxy.Errors;
using Pico.Server.Upstreams.Access;
using Pico.Server.Upstreams.Restarts;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.Access;

/// <summary>
/// Decides whether a new client gets in, for the lean path, the general path and TCP. It changes and allocates nothing.
/// <code>
///   1 the port's token ─▶ 2 the endpoint's rule ─▶ 3 routing ─▶ 4 protocol ─▶ admitted
/// </code>
/// The endpoint's rule is <see cref="AdmittedClient.FindRefusal"/>, which also judges the client's stream later.
/// The token comes first, so that anonymous clients cannot discover endpoints, except those that admit browsers or preflights.
/// A private endpoint is judged as one that does not exist, unless the token names it in full. A closed one always is.
/// So is every endpoint that has nothing for a ServiceAccount.
/// </summary>
internal static class Admission
{
    /// <summary>True if the caller must verify the client's token before it calls <see cref="Decide"/>.</summary>
    public static bool NeedsToken(in AdmissionFacts facts)
    {
        if (facts.Pass is not null)
            return false;
        var anonymous = facts.Admitted with { Token = null };
        return PortNeedsToken(facts) || anonymous.FindRefusal(facts.Name, facts.Rule, facts.Policy.IsPrivate) is AccessRefusal.Private or AccessRefusal.Token;
    }

    /// <summary>Decides whether the client is admitted, and for which endpoint it counts. That may be one that is <paramref name="offline"/>.</summary>
    public static AdmissionVerdict Decide(in AdmissionFacts facts, OfflineEndpoints offline)
    {
        // Even an open endpoint needs a token at the door. A plain request has a login, and is asked for another.
        if (facts.Pass is { } pass && !facts.Token.IsValid)
        {
            var problem = pass.IsPlainRequest ? ProblemCase.RefusesLogin : ProblemCase.Usual;
            return new(ErrorOf(facts.Token, facts.Name), EndpointPolicy.None, null, null) { Problem = problem };
        }

        if (facts.Endpoint is { } routed && facts.Admitted.IsUnlistedByTunnelNodes(routed))
            return new(ProxyError.EndpointNotPermitted, EndpointPolicy.None, null, null);

        var refusal = facts.Admitted.FindRefusal(facts.Name, facts.Rule, facts.Policy.IsPrivate);
        if (refusal == AccessRefusal.Private || facts.Policy.IsClosed || (facts.Endpoint is { } endpoint && !facts.Admitted.MayKnow(endpoint)))
        {
            // The client must not learn that the endpoint exists. Its answer, and what is counted, is that of an unknown endpoint.
            var unknown = facts with { Endpoint = null, Policy = EndpointPolicy.None, RoutingError = ProxyError.NoAvailableUpstreams };
            return Decide(unknown, offline) with { IsPrivate = refusal == AccessRefusal.Private };
        }

        var error = FindError(facts, refusal);
        // A request that is refused for its token does not count as the endpoint's. A TCP connection does.
        var counts = facts.IsTcp || error is not (ProxyError.Unauthorized or ProxyError.TokenExpired or ProxyError.EndpointNotPermitted);
        return new(error, facts.Policy, counts ? facts.Endpoint : null, error == ProxyError.NoAvailableUpstreams ? offline.Find(facts.Name) : null)
        {
            Problem = FindCase(facts, error),
        };
    }

    private static ProblemCase FindCase(in AdmissionFacts facts, ProxyError error)
    {
        var lacksToken = error == ProxyError.Unauthorized && !IsForPico(facts.Token);
        if (facts.Rule.TakesBasic)
            return lacksToken && facts.HasOtherAuthorization ? ProblemCase.PasswordReplaced : ProblemCase.AsksForPassword;
        return lacksToken && facts.MayAskForLogin ? ProblemCase.AsksForLogin : ProblemCase.Usual;
    }

    private static ProxyError FindError(in AdmissionFacts facts, AccessRefusal refusal)
    {
        if ((PortNeedsToken(facts) || refusal == AccessRefusal.Token) && ErrorOf(facts.Token, facts.Name) is not ProxyError.None and var error) // 1
            return error;
        if (refusal != AccessRefusal.None) // 2
            return refusal == AccessRefusal.Address ? ProxyError.AddressNotPermitted : ProxyError.EndpointNotPermitted;
        if (facts.RoutingError != ProxyError.None) // 3
            return facts.RoutingError;
        var fits = facts.IsTcp == (facts.Protocol == EndpointProtocol.Tcp) || facts.Pass is { IsPlainRequest: true }; // 4
        return fits ? ProxyError.None : ProxyError.ProtocolMismatch;
    }

    // Whatever else Authorization holds may be the service's own login, also a JWT of the same identity provider.
    private static bool IsForPico(in TokenResult refused) => refused is { Holder: not null, Failure: not (TokenFailure.Issuer or TokenFailure.Audience) };

    private static bool PortNeedsToken(in AdmissionFacts facts) =>
        facts.PortNeedsToken && !(facts.PortAllowsPreflights && facts.Admitted.IsExemptBy(facts.Rule));

    private static ProxyError ErrorOf(in TokenResult result, ReadOnlySpan<char> name)
    {
        if (!result.IsValid)
            return result is { IsJudged: true, Failure: TokenFailure.Expired } ? ProxyError.TokenExpired : ProxyError.Unauthorized;
        return name.IsEmpty || result.Token.Endpoints.Permit(name) ? ProxyError.None : ProxyError.EndpointNotPermitted;
    }
}
