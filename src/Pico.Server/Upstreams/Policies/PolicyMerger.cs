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
    /// <summary>True if the node knows of PicoEndpoints, customers' records or workload clusters.</summary>
    public bool HasDeclarations => claims is not null || ownership is { HasRecords: true };

    /// <summary>True if a PicoEndpoint, a namespace, a customer's entry or a cluster's item has <paramref name="endpointId"/>.</summary>
    public bool IsRecorded(string endpointId) =>
        claims?.OwnerOf(endpointId) is not null || claims?.Record?.NamespacesOf(endpointId) is not null || EntryOf(endpointId).IsReserved;

    /// <summary>The namespaces that the record gives <paramref name="endpointId"/> to, and where that is written; null if it has no say in the ID.</summary>
    public (string Namespaces, string Source)? FindOwner(string endpointId) =>
        claims?.Record is { } record && record.NamespacesOf(endpointId) is { } namespaces && EntryOf(endpointId).Item is null
            ? (string.Join(", ", namespaces), record.Source)
            : null;

    /// <summary>What the PicoEndpoint and the customer's entry of <paramref name="endpointId"/> ask for.</summary>
    public EndpointPolicy Declared(string endpointId) => Declared(endpointId, EntryOf(endpointId));

    /// <summary>Which of them gives the setting <paramref name="name"/> of <see cref="Declared(string)"/>.</summary>
    /// <remarks>A record's PicoEndpoint only repeats its entry.</remarks>
    public string SourceOf(string endpointId, string name)
    {
        var entered = ValueIn(EntryOf(endpointId).Endpoint?.Policy);
        return entered is null ? "PicoEndpoint" : entered == ValueIn(Declared(endpointId)) ? "PicoCustomer" : "PicoEndpoint and PicoCustomer";

        string? ValueIn(EndpointPolicy? policy) => policy?.Values.ToDictionary().GetValueOrDefault(name);
    }

    /// <summary>What they say of the streams that are open to <paramref name="endpointId"/>.</summary>
    public StreamTerms TermsOf(string endpointId)
    {
        // Only an invalid PicoEndpoint admits nobody. It refuses new clients, but nobody has meant it to end a session.
        var entry = EntryOf(endpointId);
        var claimed = Claimed(endpointId, entry) is { Access.Networks: null or [_, ..] } valid ? valid : EndpointPolicy.None;
        var written = entry.IsReserved || ownership is null ? entry : ownership.FindWrittenEntry(endpointId);
        return new(WithEntry(claimed, entry).Access, written.Endpoint, written.Item?.IsClosed ?? entry.IsClosed)
        {
            Item = written.Item,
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

        var entry = EntryOf(upstreams[0].EndpointId);
        var declared = Declared(upstreams[0].EndpointId, entry);
        if (declared != EndpointPolicy.None)
            policy = policy.Under(declared);
        if (entry.IsClosed)
            policy = policy with { IsClosed = true };
        return !policy.IsPrivate && HasPrivate(upstreams, entry) ? policy with { IsPrivate = true } : policy;
    }

    private static EndpointPolicy WithEntry(EndpointPolicy claimed, EndpointEntry entry) =>
        entry.Endpoint?.Policy is { } entered && entered != claimed ? claimed.Under(entered) : claimed;

    // Only its own entry or item makes such a registration public, so one that has lost it stays private until it ends.
    private static bool HasPrivate(ReadOnlySpan<Upstream> upstreams, EndpointEntry entry)
    {
        if (entry.Item is { IsPrivate: true })
            return true;
        foreach (var upstream in upstreams)
        {
            if (upstream.IsOfCustomer && !(entry.Endpoint is { IsPublic: true } && StreamTerms.IsOfKind(upstream, entry.Item)))
                return true;
        }

        return false;
    }

    private EndpointEntry EntryOf(string endpointId) => ownership?.FindEntry(endpointId) ?? default;

    private EndpointPolicy Declared(string endpointId, EndpointEntry entry) => WithEntry(Claimed(endpointId, entry), entry);

    // A tenant's PicoEndpoint has no say in an item's ID. Only administrators write a remote one.
    private EndpointPolicy Claimed(string endpointId, EndpointEntry entry) =>
        claims is null || (entry.Item is not null && claims.Remotes?.Find(endpointId) is null) ? EndpointPolicy.None : claims.PolicyOf(endpointId);

    private UsualTimeouts UsualFor(EndpointProtocol protocol) =>
        new(defaults.ResponseTimeout, protocol == EndpointProtocol.Tcp ? defaults.StreamIdleTimeout : defaults.IdleTimeout);
}
