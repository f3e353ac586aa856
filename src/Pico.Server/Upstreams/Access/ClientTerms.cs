using Pico.Model.Customers;
using Pico.Options.Endpoints;

namespace Pico.Server.Upstreams.Access;

/// <summary>The terms of an endpoint by which only a client's own node can judge it. It is pure.</summary>
/// <param name="Rule">The access rule of its record or PicoEndpoint.</param>
/// <param name="IsPublic">Its entry in a customer's record is public.</param>
/// <param name="Clients">The <c>clients</c> of that record; null if no ServiceAccount can be a client.</param>
internal sealed record ClientTerms(AccessRule Rule, bool IsPublic, IReadOnlyList<string>? Clients)
{
    /// <summary>True if these terms could refuse a client that <paramref name="earlier"/> has admitted.</summary>
    public bool IsNarrowerThan(ClientTerms earlier) =>
        (earlier.IsPublic && !IsPublic)
        || (Rule.Restricts && !earlier.Rule.And(Rule).Equals(earlier.Rule))
        || (earlier.Clients ?? []).Any(item => !CustomerClients.Admit(Clients ?? [], item));
}
