using System.Net;

namespace Pico.Agent.Endpoints;

/// <summary>Docker writes ports as <c>8080:80</c>. Pico reads that as a host and a port, and a number is a valid spelling of an IPv4 address.</summary>
internal static class PortMappingNotice
{
    /// <summary>Says what was read and what to write, if the service's host is probably a port; otherwise null.</summary>
    public static string? For(ServiceTarget? service)
    {
        if (service is null || FindPort(service.Host) is not { } port)
            return null;
        return $"{port}:{service.Port} was read as the IP address {service.Host} and port {service.Port}, not as a port mapping. "
            + $"Specify only the port at which the agent reaches the service, such as {port}, or HOST:PORT.";
    }

    /// <summary>Adds the notice, if there is one, to the <paramref name="reason"/> why a connection has failed.</summary>
    public static string AddTo(string reason, ServiceTarget? service) => For(service) is { } notice ? $"{reason.TrimEnd('.')}. {notice}" : reason;

    // No host has an address in 0.0.0.0/16, but people write 0.0.0.0 for their own.
    private static int? FindPort(string host) =>
        IPAddress.TryParse(host, out var address) && address.GetAddressBytes() is [0, 0, var high, var low] and not [0, 0, 0, 0] ? (high << 8) | low : null;
}
