using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Pico.Core.Addresses;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Net;

/// <summary>Listening for TCP connections.</summary>
internal static partial class ListeningSocket
{
    private const int Backlog = 512;
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// Gives one socket, of both families where <see cref="IPAddress.IPv6Any"/> is asked for, or one for each loopback (<see cref="LocalhostEndPoint"/>).
    /// Throws <see cref="SocketException"/>, also if only <c>::1</c> is taken: clients of <c>localhost</c> would give their passwords to its owner.
    /// </summary>
    public static Socket[] Listen(IPEndPoint address)
    {
        var socket = Open(address);
        if (address is not LocalhostEndPoint || !Socket.OSSupportsIPv6)
            return [socket];
        var port = ((IPEndPoint)socket.LocalEndPoint!).Port;
        try
        {
            return [socket, Open(new IPEndPoint(IPAddress.IPv6Loopback, port))];
        }
        catch (SocketException e) when (e.SocketErrorCode != SocketError.AddressAlreadyInUse)
        {
            return [socket]; // without that address, who tries ::1 first goes on to 127.0.0.1
        }
        catch (SocketException e)
        {
            var advice = $"Clients of localhost would reach the other program. Choose another port, or listen on 127.0.0.1:{port} alone";
            // The socket stays bound meanwhile, so that the system picks another free port.
            using (socket)
                return address.Port == 0 ? Listen(address) : throw new SocketException((int)e.SocketErrorCode, $"{e.Message}. {advice}");
        }
    }

    /// <summary>As <see cref="Listen"/>, for probes and metrics. They carry no secret, so another program on <c>::1</c> only causes a warning.</summary>
    public static Socket[] ListenForStatus(IPEndPoint address, ILogger logger)
    {
        try
        {
            return Listen(address);
        }
        catch (SocketException e) when (address is LocalhostEndPoint && e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            var socket = Open(address);
            LogShared(logger, address.Port);
            return [socket];
        }
    }

    private static Socket Open(IPEndPoint address)
    {
        var isAny = address.Address.Equals(IPAddress.IPv6Any);
        if (isAny && !Socket.OSSupportsIPv6)
            address = new IPEndPoint(IPAddress.Any, address.Port);
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (address.AddressFamily == AddressFamily.InterNetworkV6)
                socket.DualMode = isAny;
            socket.Bind(address);
            socket.Listen(Backlog);
            return socket;
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw new SocketException((int)e.SocketErrorCode, $"cannot listen on {address}: {e.Message}");
        }
    }

    /// <summary>
    /// The next connection, with Nagle's algorithm off and keep-alive on. What fails for one connection (it is gone again, too many files) does not end it.
    /// </summary>
    public static async Task<Socket> AcceptAsync(Socket listener, TimeProvider time, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                var socket = await listener.AcceptAsync(cancellationToken);
                if (socket.AddressFamily != AddressFamily.Unix)
                {
                    socket.NoDelay = true;
                    TcpKeepAlive.Enable(socket);
                }

                return socket;
            }
            catch (SocketException)
            {
                await Task.Delay(PauseAfterFailure, time, cancellationToken);
            }
        }
    }

    [LoggerMessage(3621, LogLevel.Warning,
        "Another program is listening on port {Port} of ::1, so clients that connect to localhost may reach it instead. "
        + "Choose another port, or have clients connect to 127.0.0.1.")]
    private static partial void LogShared(ILogger logger, int port);
}
