using System.Net;
using System.Numerics;
using Pico.Core.Endpoints;
using Pico.Model.Customers;

namespace Pico.Server.Upstreams.Access;

/// <summary>The access conditions of an endpoint that only the client's own node can check.</summary>
/// <param name="Rule">The access rule of its record or PicoEndpoint.</param>
/// <param name="IsPublic">Its entry in a customer's record is public.</param>
/// <param name="Clients">The <c>clients</c> of that record; null if no ServiceAccount can be a client.</param>
internal sealed record ClientTerms(AccessRule Rule, bool IsPublic, IReadOnlyList<string>? Clients)
{
    /// <summary>True if it has a private item or entry. A new one also makes agents private that are already there.</summary>
    public bool IsPrivate { get; init; }

    /// <summary>True if these access conditions could refuse a client that <paramref name="earlier"/> has admitted.</summary>
    public bool IsNarrowerThan(ClientTerms earlier) =>
        (earlier.IsPublic && !IsPublic)
        || (IsPrivate && !earlier.IsPrivate)
        || IsNarrower(Rule, earlier.Rule)
        || (earlier.Clients ?? []).Any(item => !CustomerClients.Admit(Clients ?? [], item));

    /// <summary>True if <paramref name="rule"/> could refuse a client that <paramref name="earlier"/> has admitted.</summary>
    public static bool IsNarrower(AccessRule rule, AccessRule earlier) =>
        earlier.Networks is not [] && (AsksMoreTokens(rule, earlier) || HasFewerAddresses(rule, earlier));

    private static bool IsWithin(IPNetwork inner, IPNetwork outer) =>
        inner.BaseAddress.AddressFamily == outer.BaseAddress.AddressFamily && outer.PrefixLength <= inner.PrefixLength && outer.Contains(inner.BaseAddress);

    /// <summary>True if each address of <paramref name="whole"/> is in one of <paramref name="networks"/>, which may divide it among them.</summary>
    private static bool IsCovered(IPNetwork whole, IReadOnlyList<IPNetwork> networks)
    {
        if (networks.Any(network => IsWithin(whole, network)))
            return true;
        var parts = networks.Where(network => IsWithin(network, whole)).ToArray();
        var outermost = parts.Where(part => !parts.Any(other => other != part && IsWithin(part, other)));
        return outermost.Aggregate(BigInteger.Zero, static (sum, part) => sum + SizeOf(part)) == SizeOf(whole);

        // Only ratios matter, so IPv4 networks can also be sized with 128 bits.
        static BigInteger SizeOf(IPNetwork network) => BigInteger.One << (128 - network.PrefixLength);
    }

    private static bool AsksMoreTokens(AccessRule rule, AccessRule earlier) =>
        rule.NeedsToken && (!earlier.NeedsToken || (earlier.PassesPreflights && !rule.PassesPreflights));

    private static bool HasFewerAddresses(AccessRule rule, AccessRule earlier) =>
        rule.Networks is { } now && earlier.Networks?.All(network => IsCovered(network, now)) != true;
}
