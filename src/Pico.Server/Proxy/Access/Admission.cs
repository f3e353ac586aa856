using Pico.Core.Endpoints;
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
///   0 published to this client, at this host? ─▶ 1 the port's token ─▶ 2 the endpoint's rule ─▶ 3 routing ─▶ 4 protocol ─▶ admitted
/// </code>
/// The endpoint's rule is <see cref="AdmittedClient.FindRefusal"/>, which also judges the client's stream later.
/// The token comes first, so that anonymous clients cannot discover endpoints, except those that admit browsers or preflights.
/// An endpoint is treated as unknown if it is private and the token does not name it in full, if it is closed (as for a suspended customer),
/// or if the client is a ServiceAccount that none of its agents may serve.
/// </summary>
internal static class Admission
{
    /// <summary>Piko's header for the endpoint ID. It only explains a refusal: gateways do not clear it, so routing by it would bypass their rules.</summary>
    public const string PikoHeader = "x-piko-endpoint";

    /// <summary>True if a request that Host has routed may have got <paramref name="verdict"/> because it meant another endpoint.</summary>
    public static bool MayBeMisrouted(in AdmissionVerdict verdict) => verdict is
    {
        Problem: ProblemCase.Usual or ProblemCase.NoBaseDomain,
        Error: ProxyError.MissingEndpoint or ProxyError.InvalidEndpoint or ProxyError.NoAvailableUpstreams or ProxyError.EndpointNotPermitted,
    };

    /// <summary>True if a token or an allowlist has admitted the client, so that other clients might not get the same response.</summary>
    public static bool IsProtected(in TokenResult token, EndpointPolicy policy) => token.IsValid || policy.Access.Networks is not null;

    /// <summary>True if the caller must verify the client's token before it calls <see cref="Decide"/>.</summary>
    public static bool NeedsToken(in AdmissionFacts facts)
    {
        if (facts.Pass is not null)
            return false;
        if (facts.PortHasKeys && facts.IsAtOtherHost)
            return true;
        var anonymous = facts.Admitted with { Token = null };
        return PortNeedsToken(facts) || anonymous.FindRefusal(facts.Name, facts.Rule, facts.Policy.IsHidden) is AccessRefusal.Private or AccessRefusal.Token;
    }

    /// <summary>Decides whether the client is admitted, and which endpoint's metrics count it. That endpoint may be <paramref name="offline"/>.</summary>
    public static AdmissionVerdict Decide(in AdmissionFacts facts, OfflineEndpoints offline)
    {
        // Even an endpoint that is exempt from tokens needs a token at the client proxy. A plain proxy request with a bad login is challenged again.
        if (facts.Pass is { } pass && !facts.Token.IsValid)
        {
            var problem = pass.IsPlainRequest ? ProblemCase.RefusesLogin : ProblemCase.Usual;
            return new(ErrorOf(facts.Token, facts.Name), EndpointPolicy.None, null, null) { Problem = problem };
        }

        if (IsStranger(facts)) // 0
            return new(ProxyError.AddressNotPermitted, EndpointPolicy.None, facts.Endpoint, null) { Problem = ProblemCase.NotPublished };
        if (facts.IsAtOtherHost && ErrorOf(facts.Token, facts.Name) is not ProxyError.None and var lack)
            return RefuseAtOtherHost(facts, lack);
        if (facts.Endpoint is { } routed && facts.Admitted.IsUnlistedByTunnelNodes(routed))
            return new(ProxyError.EndpointNotPermitted, EndpointPolicy.None, null, null);

        var refusal = facts.Admitted.FindRefusal(facts.Name, facts.Rule, facts.Policy.IsHidden);
        if (refusal == AccessRefusal.Private || facts.Policy.IsClosed || (facts.Endpoint is { } endpoint && !facts.Admitted.MayKnow(endpoint)))
        {
            // The client must not learn that the endpoint exists, so answer and count as for an unknown endpoint.
            var unknown = facts with { Endpoint = null, Policy = EndpointPolicy.None, RoutingError = ProxyError.NoAvailableUpstreams };
            return Decide(unknown, offline) with { IsPrivate = refusal == AccessRefusal.Private };
        }

        var error = FindError(facts, refusal);
        // A request that is refused for its token does not count in the endpoint's metrics. A TCP connection does.
        var counts = facts.IsTcp || error is not (ProxyError.Unauthorized or ProxyError.TokenExpired or ProxyError.EndpointNotPermitted);
        return new(error, facts.Policy, counts ? facts.Endpoint : null, error == ProxyError.NoAvailableUpstreams ? offline.Find(facts.Name) : null)
        {
            Problem = FindCase(facts, error),
        };
    }

    /// <summary>
    /// True for a client without a credential, from outside the networks that the entrance serves, unless the endpoint's allowlist admits it.
    /// All such clients get one answer, whether or not the endpoint exists.
    /// </summary>
    public static bool IsStranger(in AdmissionFacts facts)
    {
        if (facts.AnonymousRule is not { } rule || facts.Token.IsValid || rule.Admits(facts.Origin))
            return false;
        var hasAllowlist = facts.Rule.Networks is not null && !facts.Policy.IsClosed;
        return !hasAllowlist || facts.Admitted.FindRefusal(facts.Name, facts.Rule, facts.Policy.IsHidden) != AccessRefusal.None;
    }

    /// <summary>True if the port lets a client without a token ask for the endpoint. A resume is held only to this, since its agent judges the rest.</summary>
    public static bool PassesPort(in AdmissionFacts facts) => !facts.PortNeedsToken && !facts.IsAtOtherHost && !IsStranger(facts);

    // Where the port asks for a token anyway, another host would not help.
    private static AdmissionVerdict RefuseAtOtherHost(in AdmissionFacts facts, ProxyError lack)
    {
        var error = facts.PortHasKeys ? lack : ProxyError.EndpointNotPermitted;
        var isUsual = facts.PortNeedsToken || facts.Token.IsValid;
        return new(error, EndpointPolicy.None, null, null) { Problem = isUsual ? ProblemCase.Usual : ProblemCase.OtherHost };
    }

    private static ProblemCase FindCase(in AdmissionFacts facts, ProxyError error)
    {
        if (error == ProxyError.AddressNotPermitted && facts.Rule.Networks is [])
            return ProblemCase.AdmitsNobody;
        if (error == ProxyError.MissingEndpoint && facts.LacksBaseDomain)
            return ProblemCase.NoBaseDomain;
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

    // True if the refused token was issued for Pico. Otherwise it may be the service's own login, even from the same identity provider.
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
