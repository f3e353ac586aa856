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

    /// <summary>Which of them gives the setting <paramref name="name"/> of <see cref="Declared"/>. A record's PicoEndpoint only repeats its entry.</summary>
    public string SourceOf(string endpointId, string name)
    {
        var entered = ValueIn(ownership?.FindEntry(endpointId)?.Endpoint.Policy);
        return entered is null ? "PicoEndpoint" : entered == ValueIn(Declared(endpointId)) ? "PicoCustomer" : "PicoEndpoint and PicoCustomer";

        string? ValueIn(EndpointPolicy? policy) => policy?.Values.ToDictionary().GetValueOrDefault(name);
    }

    /// <summary>What they say of the streams that are open to <paramref name="endpointId"/>.</summary>
    public StreamTerms TermsOf(string endpointId)
    {
        // Only an invalid PicoEndpoint admits nobody. It refuses new clients, but nobody has meant it to end a session.
        var claimed = claims?.PolicyOf(endpointId) is { Access.Networks: null or [_, ..] } valid ? valid : EndpointPolicy.None;
        return new(WithEntry(claimed, endpointId).Access, ownership?.FindWrittenEntry(endpointId), ownership?.IsClosed(endpointId) == true)
        {
            IsClaimed = claims?.OwnerOf(endpointId) is not null,
        };
    }

    /// <summary>The policy for <paramref name="upstreams"/>, which are of one endpoint and at least one.</summary>
    public EndpointPolicy Merge(ReadOnlySpan<Upstream> upstreams)
    {
        var policy = upstreams[0].Policy;
        foreach (var upstream in upstreams[1..])
        {
            if (upstream.Policy != policy)
                policy = policy.Merge(upstream.Policy, UsualFor(upstream.Protocol));
        }

        var declared = Declared(upstreams[0].EndpointId);
        if (declared != EndpointPolicy.None)
            policy = policy.Under(declared);
        if (ownership?.IsClosed(upstreams[0].EndpointId) == true)
            policy = policy with { IsClosed = true };
        return !policy.IsPrivate && HasPrivate(upstreams) ? policy with { IsPrivate = true } : policy;
    }

    private EndpointPolicy WithEntry(EndpointPolicy claimed, string endpointId) =>
        ownership?.FindEntry(endpointId)?.Endpoint.Policy is { } entered && entered != claimed ? claimed.Under(entered) : claimed;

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

    private UsualTimeouts UsualFor(EndpointProtocol protocol) =>
        new(defaults.ResponseTimeout, protocol == EndpointProtocol.Tcp ? defaults.StreamIdleTimeout : defaults.IdleTimeout);
}
