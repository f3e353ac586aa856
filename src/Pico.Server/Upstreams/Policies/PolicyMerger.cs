using Pico.Options.Endpoints;
using Pico.Server.Auth.Ownership;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams.Policies;

/// <summary>
/// Makes one policy of what an endpoint's agents, its PicoEndpoint and its customer's entry ask for. Agents differ while a setting changes:
/// the strictest access and limit hold then, and the longest time-out. The result does not depend on their order, so all nodes agree.
/// </summary>
internal sealed class PolicyMerger(EndpointDefaults defaults, IEndpointClaims? claims, EndpointOwnership? ownership)
{
    /// <summary>True if the node knows of PicoEndpoints or of customers' records.</summary>
    public bool HasDeclarations => claims is not null || ownership is { HasRecords: true };

    /// <summary>What the PicoEndpoint and the customer's entry of <paramref name="endpointId"/> ask for.</summary>
    public EndpointPolicy Declared(string endpointId) => WithEntry(claims?.PolicyOf(endpointId) ?? EndpointPolicy.None, endpointId);

    /// <summary>What they say of the streams that are open to <paramref name="endpointId"/>.</summary>
    public StreamTerms TermsOf(string endpointId)
    {
        // Only an invalid PicoEndpoint admits nobody. It refuses new clients, but nobody has meant it to end a session.
        var claimed = claims?.PolicyOf(endpointId) is { Access.Networks: null or [_, ..] } valid ? valid : EndpointPolicy.None;
        return new(WithEntry(claimed, endpointId).Access, ownership?.FindWrittenEntry(endpointId), ownership?.IsClosed(endpointId) == true);
    }

    /// <summary>The policy for <paramref name="upstreams"/>, which are of one endpoint and at least one.</summary>
    public EndpointPolicy Merge(ReadOnlySpan<Upstream> upstreams)
    {
        var policy = upstreams[0].Policy;
        foreach (var upstream in upstreams[1..])
        {
            if (upstream.Policy != policy)
                policy = Merge(policy, upstream.Policy, upstream.Protocol == EndpointProtocol.Tcp ? defaults.StreamIdleTimeout : defaults.IdleTimeout);
        }

        var declared = Declared(upstreams[0].EndpointId);
        if (declared != EndpointPolicy.None)
            policy = Override(policy, declared);
        if (ownership?.IsClosed(upstreams[0].EndpointId) == true)
            policy = policy with { IsClosed = true };
        return !policy.IsPrivate && HasPrivate(upstreams) ? policy with { IsPrivate = true } : policy;
    }

    private EndpointPolicy WithEntry(EndpointPolicy claimed, string endpointId) =>
        ownership?.FindEntry(endpointId)?.Endpoint.Policy is { } entered && entered != claimed ? Override(claimed, entered) : claimed;

    // Only an entry makes a customer's registration public, so one whose entry is gone stays private until it ends.
    private bool HasPrivate(ReadOnlySpan<Upstream> upstreams)
    {
        foreach (var upstream in upstreams)
        {
            if (upstream.IsOfCustomer)
                return ownership?.FindEntry(upstream.EndpointId)?.Endpoint.IsPublic != true;
        }

        return false;
    }

    private EndpointPolicy Merge(EndpointPolicy a, EndpointPolicy b, TimeSpan usualIdle) => new()
    {
        Host = Either(a.Host, b.Host),
        Origin = Either(a.Origin, b.Origin),
        Session = Either(a.Session, b.Session),
        ResponseTimeout = Longer(a.ResponseTimeout, b.ResponseTimeout, defaults.ResponseTimeout),
        IdleTimeout = Longer(a.IdleTimeout, b.IdleTimeout, usualIdle),
        MaxStreams = Less(a.MaxStreams, b.MaxStreams),
        Access = a.Access.And(b.Access),
        IsPrivate = a.IsPrivate || b.IsPrivate,
    };

    private static EndpointPolicy Override(EndpointPolicy agents, EndpointPolicy declared) => new()
    {
        Host = declared.Host ?? agents.Host,
        Origin = declared.Origin ?? agents.Origin,
        Session = declared.Session ?? agents.Session,
        ResponseTimeout = declared.ResponseTimeout ?? agents.ResponseTimeout,
        IdleTimeout = declared.IdleTimeout ?? agents.IdleTimeout,
        MaxStreams = Less(declared.MaxStreams, agents.MaxStreams),
        IsPrivate = agents.IsPrivate,
        Access = declared.Access == AccessRule.OfPort ? agents.Access : declared.Access.And(agents.Access) with
        {
            // An agent that is too old to ask for preflights does not forbid them, nor does a PicoEndpoint that asks for no token.
            PassesPreflights = declared.Access.PassesPreflights || (agents.Access.PassesPreflights && !declared.Access.NeedsToken),
        },
    };

    private static T? Either<T>(T? a, T? b)
        where T : class => string.CompareOrdinal(a?.ToString(), b?.ToString()) >= 0 ? a : b;

    private static int? Less(int? a, int? b) => a is null || b < a ? b : a;

    private static TimeSpan? Longer(TimeSpan? a, TimeSpan? b, TimeSpan usual) => (Limit(b ?? usual), b is null).CompareTo((Limit(a ?? usual), a is null)) > 0 ? b : a;

    private static TimeSpan Limit(TimeSpan timeout) => timeout > TimeSpan.Zero ? timeout : TimeSpan.MaxValue;
}
