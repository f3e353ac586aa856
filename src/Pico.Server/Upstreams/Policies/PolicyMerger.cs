using Pico.Core.Endpoints;
using Pico.Server.Auth.Catalog;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Upstreams.Policies;

/// <summary>
/// Makes one policy of what an endpoint's agents, its PicoEndpoint and its customer's entry ask for. Agents differ while a setting changes:
/// the strictest access and limit hold then, and the longest time-out. The result does not depend on their order, so all nodes agree.
/// </summary>
internal sealed class PolicyMerger(EndpointDefaults defaults, EndpointCatalog catalog)
{
    /// <summary>The policy for <paramref name="upstreams"/>, which are of one endpoint and at least one.</summary>
    public EndpointPolicy Merge(ReadOnlySpan<Upstream> upstreams)
    {
        var policy = upstreams[0].Policy;
        foreach (var upstream in upstreams[1..])
        {
            if (upstream.Policy != policy)
                policy = policy.Merge(upstream.Policy, UsualFor(upstream.Protocol));
        }

        var declaration = catalog.Find(upstreams[0].EndpointId);
        var declared = declaration.Policy;
        if (declared != EndpointPolicy.None)
            policy = policy.Under(declared);
        if (declaration.IsClosed)
            policy = policy with { IsClosed = true };
        return !policy.IsPrivate && HasPrivate(upstreams, declaration) ? policy with { IsPrivate = true } : policy;
    }

    // Only its own entry or item makes such a registration public, so one that has lost it stays private until it ends.
    private static bool HasPrivate(ReadOnlySpan<Upstream> upstreams, EndpointDeclaration declaration)
    {
        if (declaration.IsPrivate)
            return true;
        foreach (var upstream in upstreams)
        {
            if (upstream.IsOfCustomer && !(declaration.Entry is { IsPublic: true } && StreamTerms.IsOfKind(upstream, declaration.Item)))
                return true;
        }

        return false;
    }

    private UsualTimeouts UsualFor(EndpointProtocol protocol) =>
        new(defaults.ResponseTimeout, protocol == EndpointProtocol.Tcp ? defaults.StreamIdleTimeout : defaults.IdleTimeout);
}
