using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Agent.Endpoints;
using Pico.Core.Addresses;

namespace Pico.Agent.Serving;

/// <summary>Writes the header of HAProxy's PROXY protocol, by which a service learns its client's address.</summary>
internal static class ProxyProtocolHeader
{
    private const byte Local = 0x20, Proxy = 0x21;
    private const byte TcpOverIpv4 = 0x11, TcpOverIpv6 = 0x21;

    private static ReadOnlySpan<byte> Signature => "\r\n\r\n\0\r\nQUIT\n"u8;

    /// <summary>The header for the agent's own connection, such as a health check.</summary>
    public static byte[] OfAgent(ProxyProtocolVersion version) =>
        version == ProxyProtocolVersion.V1 ? [.. "PROXY UNKNOWN\r\n"u8] : [.. Signature, Local, 0, 0, 0];

    /// <summary>
    /// The header for a client's connection to <paramref name="service"/>.
    /// An unknown <paramref name="client"/> becomes 0.0.0.0, because with the agent's own header the service would take it for a local user.
    /// </summary>
    public static byte[] OfClient(ProxyProtocolVersion version, IPEndPoint? client, IPEndPoint service)
    {
        var source = WithoutScope(client?.Address ?? IPAddress.Any);
        var isIpv4 = source.AddressFamily == AddressFamily.InterNetwork;
        var destination = WithoutScope(service.Address);
        // Both addresses must be of one family.
        if (destination.AddressFamily != source.AddressFamily)
            destination = isIpv4 ? IPAddress.Any : IPAddress.IPv6Any;
        var sourcePort = client?.Port ?? 0;
        if (version == ProxyProtocolVersion.V1)
            return Encoding.ASCII.GetBytes($"PROXY {(isIpv4 ? "TCP4" : "TCP6")} {source} {destination} {sourcePort} {service.Port}\r\n");

        byte[] addresses = [.. source.GetAddressBytes(), .. destination.GetAddressBytes(), 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt16BigEndian(addresses.AsSpan(^4), (ushort)sourcePort);
        BinaryPrimitives.WriteUInt16BigEndian(addresses.AsSpan(^2), (ushort)service.Port);
        return [.. Signature, Proxy, isIpv4 ? TcpOverIpv4 : TcpOverIpv6, 0, (byte)addresses.Length, .. addresses];
    }

    private static IPAddress WithoutScope(IPAddress address) => new(Destination.Unmap(address).GetAddressBytes());
}
