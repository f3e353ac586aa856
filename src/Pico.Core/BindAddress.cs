using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using Pico.Core.Net;

namespace Pico.Core;

/// <summary>An address to listen on, wherever Pico reads one: <c>[host]:port</c>, the host an IP address, <c>localhost</c>,
/// or missing: all addresses, of both families. A bare port is the same as <c>:port</c>.</summary>
/// <param name="EndPoint">Where: <see cref="IPAddress.IPv6Any"/> for all addresses, <see cref="Loopback.Address"/> for <c>localhost</c>.</param>
/// <param name="IsAny">True if no host was named.</param>
/// <param name="IsLocalhost">True for <c>localhost</c>, which is both loopbacks, since programs differ in which they try.
/// False on a machine without 127.0.0.1, where it is ::1 alone.</param>
public sealed record BindAddress(IPEndPoint EndPoint, bool IsAny, bool IsLocalhost)
{
    /// <summary>What is allowed, in words for people.</summary>
    public const string Rule = "[host]:port such as :8000, localhost:8000, 127.0.0.1:8000 or [::1]:8000, with a port from 0 to 65535";

    /// <summary>Reads <paramref name="text"/>; false if it is no such address.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out BindAddress? address)
    {
        ArgumentNullException.ThrowIfNull(text);
        address = null;
        var colon = text.LastIndexOf(':');
        if (!ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port))
            return false;

        var host = text[..Math.Max(colon, 0)];
        host = host.Equals("localhost", StringComparison.OrdinalIgnoreCase) ? "localhost" : host;
        var isBracketed = host.StartsWith('[') && host.EndsWith(']');
        var ip = host switch
        {
            "" or "*" => IPAddress.IPv6Any,
            "localhost" => Loopback.Address,
            _ when IpNetworks.FindOctal(host) is not null => null,
            _ => IPAddress.TryParse(isBracketed ? host[1..^1] : host, out var parsed) && isBracketed == host.Contains(':') ? parsed : null,
        };
        address = ip is null ? null : new BindAddress(new IPEndPoint(ip, port), host is "" or "*", host == "localhost" && ip.Equals(IPAddress.Loopback));
        return address is not null;
    }
}
