using System.Net;
using Pico.Core;

namespace Pico.Server.Cluster;

/// <summary>Reads <see cref="ClusterOptions.AdvertiseAddress"/>.</summary>
internal static class AdvertiseOption
{
    /// <summary>True if <paramref name="text"/> is empty or an address that others can use.</summary>
    public static bool IsValid(string text) => text.Length == 0 || (Parse(text, 1) is { } parsed && !IsAny(parsed.Address));

    /// <summary>The address; with <paramref name="port"/> if it names none; null if it is empty or malformed.</summary>
    public static IPEndPoint? Parse(string text, int port) =>
        DialAddress.TryParse(text, out var address) && IPAddress.TryParse(address.Host, out var ip) ? new IPEndPoint(ip, address.Port ?? port) : null;

    private static bool IsAny(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
}
