using System.Net;
using Pico.Options.Addresses;
using Pico.Options.Net;

namespace Pico.Agent.Endpoints;

/// <summary>The warning of <c>invite</c>, <c>install</c> and <c>check</c> that many services trust loopback clients without a password.</summary>
internal static class LoopbackNotice
{
    /// <summary>One line for an endpoint whose address or <c>allow</c> leads to the agent's own loopback; null for any other.</summary>
    /// <param name="spec">The endpoint.</param>
    /// <param name="resolved">The addresses that the name of its service has on the agent's machine, if they are known.</param>
    public static string? For(EndpointSpec spec, params IEnumerable<IPAddress> resolved)
    {
        var places = spec.Target.Match<string[]>(
            service => IsLoopback(service.Host) || resolved.Any(IsLoopback) ? [service.Authority] : [],
            proxy => [.. proxy.Allow.RulesFor(IsLoopback)],
            _ => []);
        const string Notice = "will treat the vendor as a local user. Make sure that it asks local users for a password.";
        return places.Length == 0 ? null : $"{spec.Id}: the service at {string.Join(", ", places)} {Notice}";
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
