using System.Net;
using System.Net.Sockets;
using Pico.Core;
using Pico.Core.Addresses;
using Pico.Core.Net;

namespace Pico.Agent.Proxying;

/// <summary>One entry of <c>allow</c>: a name, all names under a domain, an address or a network; and a port or a range of them.</summary>
/// <param name="Name">A name, or <c>*.</c> and a domain; null for a rule of addresses.</param>
/// <param name="Network">The addresses; null for a rule of names.</param>
/// <param name="Ports">The ports.</param>
internal sealed record AllowRule(string? Name, IPNetwork? Network, PortRange Ports)
{
    /// <summary>What rules look like, for messages.</summary>
    public const string Examples = "db.corp:5432, *.mongo.corp:27017, 10.2.0.0/24:443 or [fd00::5]:8000-8099";

    private const string Wildcard = "*.";

    /// <summary>True if <see cref="Name"/> was written with a trailing dot, so the resolver's search domains do not apply.</summary>
    public bool IsAbsolute { get; private init; }

    public bool IsOneAddress => Network is { } network && network.PrefixLength == (IsIpv6(network) ? 128 : 32);

    /// <summary>Reads one rule. Returns null and the reason in <paramref name="error"/> if it is wrong, or could never allow anything.</summary>
    public static AllowRule? Parse(string text, out string? error)
    {
        var colon = text.LastIndexOf(':');
        var port = text[(colon + 1)..];
        if (colon <= 0 || !PortRange.TryParse(port.Contains('-', StringComparison.Ordinal) ? port : $"{port}-{port}", out var ports))
        {
            error = $"\"{text}\" has no valid port: specify a host and a port, such as {Examples}";
            return null;
        }

        var host = text[..colon];
        var rule = host.AsSpan().ContainsAny(":/[") || IPAddress.TryParse(host, out _) ? OfAddresses(host, ports, out error) : OfNames(host, ports, out error);
        error = error is null ? null : $"\"{text}\": {error}";
        return error is null ? rule : null;
    }

    /// <summary>True if this is a name rule that matches <paramref name="name"/>. <c>*.corp</c> does not match <c>corp</c>.</summary>
    public bool HasName(string? name)
    {
        if (Name is null || name is null)
            return false;
        return Name.StartsWith(Wildcard, StringComparison.Ordinal) ? name.AsSpan().EndsWith(Name.AsSpan(1), StringComparison.Ordinal) : name == Name;
    }

    /// <summary>True if this is an address rule that contains <paramref name="address"/>.</summary>
    public bool HasAddress(IPAddress address) => Network?.Contains(address) == true;

    /// <summary>True if this rule allows everything that <paramref name="other"/> allows.</summary>
    public bool Covers(AllowRule other)
    {
        if (!Ports.Contains(other.Ports.First) || !Ports.Contains(other.Ports.Last))
            return false;
        if (other.Network is not { } network)
            return (Name == other.Name || HasName(other.Name)) && (other.IsAbsolute || !IsAbsolute);
        var needsOwnRule = other.IsOneAddress && GuardedAddresses.Contains(network.BaseAddress);
        return HasAddress(network.BaseAddress) && (needsOwnRule ? IsOneAddress : Network!.Value.PrefixLength <= network.PrefixLength);
    }

    /// <summary>Formats the rule for <see cref="Parse"/>.</summary>
    public override string ToString()
    {
        var ports = Ports.First == Ports.Last ? $"{Ports.First}" : Ports.ToString();
        if (Network is not { } network)
            return $"{Name}{(IsAbsolute ? "." : "")}:{ports}";
        var addresses = IsOneAddress ? network.BaseAddress.ToString() : network.ToString();
        return IsIpv6(network) ? $"[{addresses}]:{ports}" : $"{addresses}:{ports}";
    }

    private static AllowRule? OfAddresses(string host, PortRange ports, out string? error)
    {
        // In fd00::1:443, nobody can tell the port from the address.
        var bare = host is ['[', .. var inner, ']'] ? inner : host;
        var lacksBrackets = bare == host && host.Contains(':', StringComparison.Ordinal);
        if (lacksBrackets || !IpNetworks.TryParse(bare, out var network, out error))
        {
            error = "not a valid address or network: use a form such as 10.2.0.0/24:443, with IPv6 in brackets, such as [fd00::/64]:443";
            return null;
        }

        var rule = new AllowRule(null, network, ports);
        if (!rule.IsOneAddress && GuardedAddresses.Covers(network))
            error ??= "loopback and link-local addresses each need their own rule, such as 127.0.0.1:5432";
        return rule;
    }

    private static AllowRule? OfNames(string host, PortRange ports, out string? error)
    {
        var prefix = host.StartsWith(Wildcard, StringComparison.Ordinal) ? Wildcard : "";
        var name = Destination.NormalizeName(HostName.ToAscii(host[prefix.Length..]));
        error = name switch
        {
            null => $"not a valid host name (a wildcard must have the form *.DOMAIN): specify a rule such as {Examples}",
            "localhost" => "a loopback address cannot be allowed by host name: specify the address itself, such as 127.0.0.1:5432",
            _ => null,
        };
        return error is null ? new AllowRule(prefix + name, null, ports) { IsAbsolute = host.EndsWith('.') } : null;
    }

    private static bool IsIpv6(IPNetwork network) => network.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6;
}
