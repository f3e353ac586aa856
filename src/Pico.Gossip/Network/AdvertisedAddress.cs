using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Pico.Gossip.Network;

/// <summary>Finds the address at which others reach this node, where none is configured.</summary>
internal static class AdvertisedAddress
{
    /// <summary>
    /// The bound address if it is a single one; else the local address of the way to one of the targets; else the address of the first interface that is up; else loopback.
    /// </summary>
    public static IPEndPoint Find(IPEndPoint bound, IReadOnlyList<IPEndPoint> targets)
    {
        if (!IsAny(bound.Address))
            return bound;
        var found = TowardsFirst(targets, bound) ?? FirstOfInterfaces(FamilyOf(bound)) ?? IPAddress.Loopback;
        // Debian and Ubuntu map a machine's own name to 127.0.1.1, and all nodes usually share one list of names.
        if (IPAddress.IsLoopback(found))
            found = TowardsFirst(targets.Where(target => !IsLocal(target.Address)), bound) ?? found;
        return new IPEndPoint(found, bound.Port);
    }

    /// <summary>The local address on the route to <paramref name="other"/>; null if there is none that other nodes could use.</summary>
    public static IPAddress? Towards(IPEndPoint other, IPEndPoint bound) =>
        LocalAddressTowards(other) is { } address && IsUsable(address, FamilyOf(bound)) ? address : null;

    /// <summary>False if the kernel says that this machine does not have <paramref name="address"/>. Nothing is sent.</summary>
    public static bool IsLocal(IPAddress address)
    {
        if (IPAddress.IsLoopback(address))
            return true;
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(address, 0));
            socket.Connect(socket.LocalEndPoint!); // with ip_nonlocal_bind, only this fails
            return true;
        }
        catch (SocketException exception)
        {
            return exception.SocketErrorCode is not (SocketError.AddressNotAvailable or SocketError.NetworkUnreachable or SocketError.InvalidArgument);
        }
    }

    /// <summary>True if a socket bound to <paramref name="address"/> is reached at every address of the machine.</summary>
    public static bool IsAny(IPAddress address) => address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);

    private static IPAddress? TowardsFirst(IEnumerable<IPEndPoint> targets, IPEndPoint bound) =>
        targets.Select(target => Towards(target, bound)).FirstOrDefault(address => address is not null);

    // A socket for IPv6 takes both families.
    private static AddressFamily? FamilyOf(IPEndPoint bound) => bound.AddressFamily == AddressFamily.InterNetworkV6 ? null : AddressFamily.InterNetwork;

    /// <summary>A UDP socket that is connected has chosen its local address, and sent nothing.</summary>
    private static IPAddress? LocalAddressTowards(IPEndPoint target)
    {
        try
        {
            using var socket = new Socket(target.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(target);
            return (socket.LocalEndPoint as IPEndPoint)?.Address;
        }
        catch (SocketException)
        {
            return null; // no way there from here
        }
    }

    private static IPAddress? FirstOfInterfaces(AddressFamily? allowed)
    {
        try
        {
            return NetworkInterface.GetAllNetworkInterfaces()
                .Where(i => i.OperationalStatus == OperationalStatus.Up && i.NetworkInterfaceType != NetworkInterfaceType.Loopback)
                .Select(i => i.GetIPProperties())
                .OrderBy(p => p.GatewayAddresses.Count > 0 ? 0 : 1) // bridges for containers and the like have none
                .SelectMany(p => p.UnicastAddresses)
                .Select(a => a.Address)
                .OrderBy(a => a.AddressFamily == AddressFamily.InterNetwork ? 0 : 1)
                .FirstOrDefault(a => IsUsable(a, allowed));
        }
        catch (NetworkInformationException)
        {
            return null;
        }
    }

    private static bool IsUsable(IPAddress address, AddressFamily? allowed) =>
        (allowed is null || address.AddressFamily == allowed) && !address.IsIPv6LinkLocal && !IsAny(address);
}
