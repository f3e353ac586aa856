using System.Buffers;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Pico.Core.Addresses;

/// <summary>The host name or address, and the port, that a client of a proxy endpoint asks for. The host is normalized.</summary>
public sealed record Destination
{
    private const int MaxNameLength = 253;
    private const int MaxLabelLength = 63;

    private static readonly SearchValues<char> NameChars = SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.");
    private static readonly SearchValues<char> Ipv6Chars = SearchValues.Create("0123456789ABCDEFabcdef:.");

    private Destination(string? name, IPAddress? address, int port) => (Name, Address, Port) = (name, address, port);

    /// <summary>The name in lower case, without a final dot; null if the client gave an address.</summary>
    public string? Name { get; }

    /// <summary>True if the client has ended the name with a dot, so that no search domain of the resolver applies.</summary>
    public bool IsAbsolute { get; private init; }

    /// <summary>The address, never IPv4 mapped into IPv6; null if the client gave a name.</summary>
    public IPAddress? Address { get; }

    /// <summary>The port.</summary>
    public int Port { get; }

    /// <summary>The destination that a client has given as an address.</summary>
    public static Destination Of(IPAddress address, int port) => new(null, Unmap(address), port);

    /// <summary>Parses <c>HOST:PORT</c>. Returns null if the port is missing or the host is malformed.</summary>
    public static Destination? Parse(string target)
    {
        var colon = target.LastIndexOf(':');
        return colon >= 0 && ushort.TryParse(target.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            ? Parse(target[..colon], port)
            : null;
    }

    /// <summary>
    /// Reads a host as clients write it. Returns null if it is neither a name nor an address in its usual form.
    /// Parsers disagree about forms such as <c>010.0.0.1</c> and <c>0x7f.1</c>, so those are neither.
    /// </summary>
    public static Destination? Parse(string host, int port)
    {
        var bare = host is ['[', .. var inner, ']'] ? inner : host;
        if (bare.Contains(':', StringComparison.Ordinal))
        {
            var isPlain = !bare.AsSpan().ContainsAnyExcept(Ipv6Chars);
            return isPlain && IPAddress.TryParse(bare, out var v6) && v6.AddressFamily == AddressFamily.InterNetworkV6 ? Of(v6, port) : null;
        }

        if (IPAddress.TryParse(host, out var v4))
            return v4.ToString() == host ? Of(v4, port) : null;
        return NormalizeName(host) is { } name ? new(name, null, port) { IsAbsolute = host.EndsWith('.') } : null;
    }

    /// <summary>Returns a host name's canonical form; null if <paramref name="text"/> is invalid, or a resolver could mistake it for an address.</summary>
    public static string? NormalizeName(string text)
    {
        var name = text.EndsWith('.') ? text[..^1] : text;
        if (name.Length > MaxNameLength || name.AsSpan().ContainsAnyExcept(NameChars))
            return null;
        name = name.ToLowerInvariant();
        var labels = name.Split('.');
        var endsInNumber = labels[^1].All(char.IsAsciiDigit) || labels[^1].StartsWith("0x", StringComparison.Ordinal);
        return endsInNumber || Array.Exists(labels, label => label.Length is 0 or > MaxLabelLength) ? null : name;
    }

    /// <summary>Converts an IPv4-mapped IPv6 address to IPv4, since that is the address a connection would reach.</summary>
    public static IPAddress Unmap(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>Such as <c>db.corp:5432</c> or <c>[fd00::1]:443</c>.</summary>
    public override string ToString() => Address is null ? $"{Name}:{Port}" : new IPEndPoint(Address, Port).ToString();
}
