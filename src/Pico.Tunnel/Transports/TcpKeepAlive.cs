using System.Net.Sockets;

namespace Pico.Tunnel.Transports;

/// <summary>
/// TCP's own probes (RFC 9293 section 3.8.4): the end of a connection that was cut off, or whose machine is gone, is learned within two minutes, though nothing is sent on it. Upgraded and plain TCP
/// connections may be silent for as long as they like.
/// </summary>
public static class TcpKeepAlive
{
    private const int IdleSeconds = 60;
    private const int IntervalSeconds = 10;
    private const int Probes = 6;

    /// <summary>
    /// Switches them on for a connection, or for all that a listening socket will accept. A setting that the system lacks keeps the system's value:
    /// Windows Server 2016, for example, always sends ten probes.
    /// </summary>
    public static void Enable(Socket socket)
    {
        ArgumentNullException.ThrowIfNull(socket);
        TrySet(socket, SocketOptionLevel.Socket, SocketOptionName.KeepAlive, 1);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, IdleSeconds);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, IntervalSeconds);
        TrySet(socket, SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, Probes);
    }

    private static void TrySet(Socket socket, SocketOptionLevel level, SocketOptionName name, int value)
    {
        try
        {
            socket.SetSocketOption(level, name, value);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.ProtocolOption or SocketError.OperationNotSupported)
        {
            // After these two errors, unlike any other, .NET still takes the socket for connected.
        }
    }
}
