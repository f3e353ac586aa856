using System.Net;
using Pico.Core;

namespace Pico.Server.Node;

/// <summary>The networks whose proxies are believed (<c>proxy.trusted-proxies</c>).</summary>
internal sealed class TrustedNetworks
{
    private readonly IPNetwork[] _networks;
    private readonly List<string> _doubts = [];

    /// <param name="networks">CIDR notation, or single addresses. Throws <see cref="FormatException"/> for anything else.</param>
    public TrustedNetworks(IReadOnlyList<string> networks)
    {
        _networks = new IPNetwork[networks.Count];
        for (var i = 0; i < _networks.Length; i++)
        {
            if (!IpNetworks.TryParse(networks[i], out _networks[i], out var doubt))
                throw new FormatException($"'{networks[i]}' is not a valid network: specify an address with a prefix length, such as 10.0.0.0/8 or fd00::/8.");
            if (doubt is not null)
                _doubts.Add(doubt);
        }
    }

    /// <summary>One sentence for each network that is probably mistyped.</summary>
    public IReadOnlyList<string> Doubts => _doubts;

    /// <summary>True if <paramref name="address"/> lies in one of the networks. IPv4 addresses mapped into IPv6 count as IPv4.</summary>
    public bool Contains(IPAddress? address) => IpNetworks.Contains(_networks, address);
}
