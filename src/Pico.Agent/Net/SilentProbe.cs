using System.Net.Sockets;

namespace Pico.Agent.Net;

/// <summary>
/// A connect that the service's kernel answers and the service never sees: SYN, SYN-ACK, and a reset in place of the last ACK.
/// Services punish connections that end without a login. MySQL blocks the address after 100 of them, and all clients share the agent's address.
/// </summary>
internal static class SilentProbe
{
    private const int TcpLevel = 6;
    private const int TcpQuickAck = 12;
    private const int TcpNotSentLowWater = 25;

    /// <summary>True on a real Linux kernel. gVisor silently ignores the probe's options, and is detected by its lack of TCP_NOTSENT_LOWAT.</summary>
    public static bool IsSilent
    {
        get
        {
            if (!OperatingSystem.IsLinux())
                return false;
            try
            {
                using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                return socket.GetRawSocketOption(TcpLevel, TcpNotSentLowWater, stackalloc byte[sizeof(int)]) == sizeof(int);
            }
            catch (SocketException)
            {
                return false;
            }
        }
    }

    /// <summary>
    /// Prepares <paramref name="socket"/> before it connects. Linux then holds the last ACK back for 200 ms, so close the socket at once.
    /// On other systems the probe is an ordinary connect.
    /// </summary>
    public static void Prepare(Socket socket)
    {
        if (!OperatingSystem.IsLinux())
            return;
        try
        {
            socket.SetRawSocketOption(TcpLevel, TcpQuickAck, [0, 0, 0, 0]);
            socket.LingerState = new LingerOption(true, 0);
        }
        catch (SocketException)
        {
            // A sandbox may lack the option. The probe is then an ordinary connect.
        }
    }
}
