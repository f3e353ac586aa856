using System.Net;

namespace Pico.Agent.Proxying;

/// <summary>
/// The addresses that lead to the agent's own machine or link-local network, where services trust whoever reaches them.
/// Whoever controls a name could point it there, so only a rule that names such an address allows it.
/// </summary>
internal static class GuardedAddresses
{
    private static readonly IPNetwork[] Networks =
    [
        IPNetwork.Parse("0.0.0.0/8"),
        IPNetwork.Parse("127.0.0.0/8"),
        IPNetwork.Parse("169.254.0.0/16"),
        IPNetwork.Parse("::/96"), // unspecified, loopback, and the old form of IPv4 in IPv6
        IPNetwork.Parse("fe80::/10"),

        // The three IPv4 networks above, in their NAT64 form (RFC 6052).
        IPNetwork.Parse("64:ff9b::/104"),
        IPNetwork.Parse("64:ff9b::7f00:0/104"),
        IPNetwork.Parse("64:ff9b::a9fe:0/112"),
    ];

    /// <summary>True for a loopback, unspecified or link-local address. It must not be IPv4 mapped into IPv6.</summary>
    public static bool Contains(IPAddress address) => Array.Exists(Networks, guarded => guarded.Contains(address));

    /// <summary>True if <paramref name="network"/> contains only guarded addresses.</summary>
    public static bool Covers(IPNetwork network) =>
        Array.Exists(Networks, guarded => guarded.Contains(network.BaseAddress) && guarded.PrefixLength <= network.PrefixLength);
}
