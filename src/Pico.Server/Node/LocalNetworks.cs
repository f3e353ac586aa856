using System.Net;
using System.Net.NetworkInformation;
using Pico.Core;

namespace Pico.Server.Node;

/// <summary>Recognizes the addresses of this host and of private networks. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="readOwn">Gives this host's addresses; null asks the system.</param>
internal sealed class LocalNetworks(TimeProvider time, Func<IEnumerable<IPAddress>>? readOwn = null)
{
    /// <summary>Networks that are no part of the Internet (RFC 6890: not globally reachable).</summary>
    private static readonly IPNetwork[] Private = Array.ConvertAll(
        [
            "127.0.0.0/8", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "169.254.0.0/16", "100.64.0.0/10", "198.18.0.0/15",
            "::1/128", "fc00::/7", "fe80::/10",
        ],
        static (string network) => IPNetwork.Parse(network));

    /// <summary>Strangers decide how often an address is looked up, but not how often the system is asked.</summary>
    private static readonly TimeSpan CacheLifetime = TimeSpan.FromMinutes(1);

    private volatile OwnAddresses? _own;

    /// <summary>True for loopback, and for networks that the Internet does not reach.</summary>
    public static bool IsPrivate(IPAddress address) => IpNetworks.Contains(Private, address);

    /// <summary>True for loopback, and for the addresses of this host's interfaces.</summary>
    public bool IsThisHost(IPAddress address)
    {
        var plain = PlainAddress.Of(address);
        if (IPAddress.IsLoopback(plain))
            return true;
        var own = _own;
        if (own is null || time.GetElapsedTime(own.ReadAt) >= CacheLifetime)
            _own = own = new OwnAddresses([.. (readOwn ?? ReadOwnAddresses)()], time.GetTimestamp());
        return own.All.Contains(plain);
    }

    private static IEnumerable<IPAddress> ReadOwnAddresses()
    {
        try
        {
            return [.. NetworkInterface.GetAllNetworkInterfaces().SelectMany(i => i.GetIPProperties().UnicastAddresses).Select(a => a.Address)];
        }
        catch (NetworkInformationException)
        {
            return []; // a sandbox may hide them
        }
    }

    private sealed record OwnAddresses(HashSet<IPAddress> All, long ReadAt);
}
