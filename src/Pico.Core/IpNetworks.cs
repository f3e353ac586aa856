using System.Net;

namespace Pico.Core;

/// <summary>Reads and matches networks, for every setting that takes one.</summary>
public static class IpNetworks
{
    /// <summary>Reads a network in CIDR notation, or one address; false if <paramref name="text"/> is neither.</summary>
    /// <param name="text">Such as <c>10.0.0.0/8</c> or <c>fd00::1</c>.</param>
    /// <param name="network">What the text means.</param>
    /// <param name="doubt">Why the author probably meant another network; null if the text is unambiguous. The caller rejects the text, or warns.</param>
    public static bool TryParse(string text, out IPNetwork network, out string? doubt)
    {
        ArgumentNullException.ThrowIfNull(text);
        (network, doubt) = (default, null);
        var written = text.Split('/')[0];
        if (!IPAddress.TryParse(written, out var address))
            return false;
        if (written.Length == text.Length)
            network = new IPNetwork(address, address.GetAddressBytes().Length * 8);
        else if (!IPNetwork.TryParse(text, out network))
            return false;

        // .NET reads "10.1" as 10.0.0.1 and "010.0.0.1" as 8.0.0.1, and drops host bits. So report such forms as probable mistakes.
        var isOddIpv4 = !written.Contains(':', StringComparison.Ordinal) && address.ToString() != written;
        if (isOddIpv4)
            doubt = $"{text} is interpreted as {network}: use four decimal numbers without leading zeros";
        else if (address.IsIPv4MappedToIPv6)
            doubt = $"{text} is an IPv4-mapped IPv6 address: write it as IPv4, such as {address.MapToIPv4()}";
        else if (written.AsSpan().ContainsAny('%', '['))
            doubt = $"{text} is interpreted as {network}: write it without brackets, port or zone";
        else if (!network.BaseAddress.Equals(address))
            doubt = $"{text} has host bits set: use {network} for the whole network, or {address} for one address";
        return true;
    }

    /// <summary>True if <paramref name="text"/> is an unambiguous address with a prefix length that drops some of its bits, such as <c>10.1.2.3/8</c>.</summary>
    public static bool HasHostBits(string text)
    {
        if (!TryParse(text, out _, out var doubt) || doubt is null)
            return false;
        return TryParse(text.Split('/')[0], out _, out var ofAddress) && ofAddress is null;
    }

    /// <summary>
    /// Returns an error if a host is an IPv4 address with a misleading leading zero; otherwise null.
    /// Such a number is octal, so <c>10.0.0.010</c> means 10.0.0.8. Forms such as <c>127.1</c> mislead nobody, and are allowed.
    /// </summary>
    public static string? FindOctal(string host)
    {
        ArgumentNullException.ThrowIfNull(host);
        var hasOctal = Array.Exists(host.Split('.'), part => part.StartsWith('0') && part.All(char.IsAsciiDigit) && part.TrimStart('0').Length > 1);
        return hasOctal && TryParse(host, out var network, out var doubt) && doubt is not null && !host.Contains(':', StringComparison.Ordinal)
            ? $"{host} is interpreted as {network.BaseAddress}: use four decimal numbers without leading zeros"
            : null;
    }

    /// <summary>True if <paramref name="address"/> lies in one of the networks. IPv4 mapped into IPv6 counts as IPv4. Null lies in none.</summary>
    public static bool Contains(IReadOnlyList<IPNetwork> networks, IPAddress? address)
    {
        ArgumentNullException.ThrowIfNull(networks);
        if (address is null || networks.Count == 0)
            return false;
        if (address.IsIPv4MappedToIPv6)
            address = address.MapToIPv4();
        for (var i = 0; i < networks.Count; i++)
        {
            if (networks[i].Contains(address))
                return true;
        }

        return false;
    }
}
