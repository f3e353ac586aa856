using System.Globalization;
using System.Net;
using Pico.Core.Net;

namespace Pico.Core;

/// <summary>An address to dial, wherever Pico reads one that is no URL: an IP address or a name, with or without a port.</summary>
/// <param name="Host">An IP address or a DNS name.</param>
/// <param name="Port">The port, 1 to 65535; null if none was given.</param>
public readonly record struct DialAddress(string Host, int? Port)
{
    /// <summary>Reads <c>host</c>, <c>host:port</c>, <c>address</c>, <c>[address]</c> or <c>[address]:port</c>.</summary>
    public static bool TryParse(string? text, out DialAddress address)
    {
        address = default;
        text = text?.Trim() ?? "";
        if (IpNetworks.FindOctal(text.Split(':')[0].Trim('[', ']')) is not null)
            return false;
        if (IPAddress.TryParse(text, out var ip) && !text.StartsWith('[') && (text.Contains("::", StringComparison.Ordinal) || text.Count(c => c == ':') != 1))
        {
            address = new DialAddress(ip.ToString(), null);
            return true;
        }

        int? port = null;
        var host = text;
        var colon = text.LastIndexOf(':');
        if (colon > text.LastIndexOf(']'))
        {
            if (!ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var number) || number == 0)
                return false;
            port = number;
            host = text[..colon];
        }

        if (host is ['[', .. var inner, ']'])
        {
            if (!IPAddress.TryParse(inner, out _))
                return false;
            host = inner;
        }
        else if (Uri.CheckHostName(host) is not (UriHostNameType.Dns or UriHostNameType.IPv4) || !HostName.IsValid(host))
        {
            return false;
        }

        address = new DialAddress(HostName.ToAscii(host), port);
        return true;
    }
}
