using System.Net;
using System.Net.Sockets;
using Pico.Gossip;

namespace Pico.Server.Cluster;

/// <summary>
/// The gossip port of a lone node, which waits for the first packet of a joining node. It binds only UDP and yields the port to a node that is
/// configured for a cluster.
/// </summary>
internal sealed class GossipDoor : IDisposable
{
    // What an Ethernet carries; gossip is shorter.
    private const int MaxPacket = 1500;

    private readonly Socket _socket;

    private GossipDoor(Socket socket) => _socket = socket;

    /// <summary>Where it is.</summary>
    public IPEndPoint Address => (IPEndPoint)_socket.LocalEndPoint!;

    /// <summary>Takes the port; port 0 takes a free one. Throws <see cref="SocketException"/> if it cannot be had, by UDP or by TCP, which a cluster needs as well.</summary>
    public static GossipDoor Open(IPEndPoint wanted)
    {
        for (var tries = 1; ; tries++)
        {
            using var tcp = Create(wanted, SocketType.Stream, ProtocolType.Tcp);
            var udp = Create(wanted, SocketType.Dgram, ProtocolType.Udp);
            try
            {
                tcp.Bind(wanted);
                udp.Bind(tcp.LocalEndPoint!);
                SharedUdpPort.SetYields(udp, true);
                return new GossipDoor(udp);
            }
            catch (SocketException exception)
            {
                udp.Dispose();
                if (wanted.Port != 0 || exception.SocketErrorCode != SocketError.AddressAlreadyInUse || tries == GossipStarter.TriesForAFreePort)
                    throw;
            }
        }
    }

    /// <summary>Waits for a packet that <paramref name="isKnock"/> takes for one. It is not kept: whoever wants to join asks again.</summary>
    public async Task WaitForKnockAsync(Func<IPAddress, byte[], int, bool> isKnock, CancellationToken stop)
    {
        var from = new IPEndPoint(_socket.AddressFamily == AddressFamily.InterNetworkV6 ? IPAddress.IPv6Any : IPAddress.Any, 0);
        var packet = new byte[MaxPacket];
        while (true)
        {
            try
            {
                var received = await _socket.ReceiveFromAsync(packet, SocketFlags.None, from, stop);
                if (isKnock(((IPEndPoint)received.RemoteEndPoint).Address, packet, received.ReceivedBytes))
                    return;
            }
            catch (SocketException exception) when (exception.SocketErrorCode is SocketError.MessageSize or SocketError.ConnectionReset or SocketError.ConnectionRefused)
            {
                // Too long to be gossip, or nobody's.
            }
        }
    }

    /// <summary>Gives the port back. Idempotent.</summary>
    public void Dispose() => _socket.Dispose();

    private static Socket Create(IPEndPoint wanted, SocketType type, ProtocolType protocol)
    {
        var socket = new Socket(wanted.AddressFamily, type, protocol);
        if (wanted.Address.Equals(IPAddress.IPv6Any))
            socket.DualMode = true;
        return socket;
    }
}
