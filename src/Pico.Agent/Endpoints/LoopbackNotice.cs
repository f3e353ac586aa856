using System.Net;
using Pico.Core.Addresses;
using Pico.Core.Net;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Endpoints;

/// <summary>The warning of <c>invite</c>, <c>install</c>, <c>check</c> and <c>agent</c> that many services trust loopback clients without a password.</summary>
internal static class LoopbackNotice
{
    /// <summary>One line for an endpoint whose address or <c>allow</c> leads to the agent's own loopback; null for any other.</summary>
    /// <param name="spec">The endpoint.</param>
    /// <param name="resolved">The addresses that the name of its service has on the agent's machine, if they are known.</param>
    public static string? For(EndpointSpec spec, params IEnumerable<IPAddress> resolved) => Explain(spec, "the vendor", resolved);

    /// <summary>The same for the agent's log, which names only TCP services. An HTTP service gets the client's address in a header.</summary>
    public static string? ForLog(EndpointSpec spec) =>
        spec is { Protocol: EndpointProtocol.Tcp, Service.PodAddresses: [] } && Explain(spec, "every client", []) is { } notice
            ? $"{notice} If it supports the PROXY protocol, as mail servers do, set send-proxy=v2."
            : null;

    private static string? Explain(EndpointSpec spec, string client, IEnumerable<IPAddress> resolved)
    {
        if (spec.SendProxy != ProxyProtocolVersion.None)
            return null;
        var places = spec.Target.Match<string[]>(
            service => IsLoopback(service.Host) || resolved.Any(IsLoopback) ? [service.Authority] : [],
            proxy => [.. proxy.Allow.RulesFor(IsLoopback)],
            _ => []);
        var notice = $"will treat {client} as a local user. Make sure that it asks local users for a password.";
        return places.Length == 0 ? null : $"{spec.Id}: the service at {string.Join(", ", places)} {notice}";
    }

    private static bool IsLoopback(string host)
    {
        var name = HostName.ToAscii(host).TrimEnd('.').ToLowerInvariant();
        return IPAddress.TryParse(name, out var address)
            ? IsLoopback(address)
            : name is "localhost" or "localhost.localdomain" or "ip6-localhost" || name.EndsWith(".localhost", StringComparison.Ordinal);
    }

    // A connection to the unspecified address goes to loopback too.
    private static bool IsLoopback(IPAddress address)
    {
        address = Destination.Unmap(address);
        return IPAddress.IsLoopback(address) || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
    }
}
