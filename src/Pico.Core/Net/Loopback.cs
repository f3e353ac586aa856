using System.Net;
using System.Net.Sockets;

namespace Pico.Core.Net;

/// <summary>This machine's loopback.</summary>
public static class Loopback
{
    /// <summary>127.0.0.1, or ::1 on a machine that has only that.</summary>
    public static IPAddress Address => field ??= CanBind(IPAddress.Loopback) || !CanBind(IPAddress.IPv6Loopback) ? IPAddress.Loopback : IPAddress.IPv6Loopback;

    private static bool CanBind(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
