using System.Net;
using System.Net.Sockets;

namespace Pico.Tests.Fixtures.Tunnel;

/// <summary>Both ends of a connection on loopback.</summary>
/// <param name="Near">Pico's end.</param>
/// <param name="Peer">That of the client or service.</param>
internal sealed record SocketPair(Socket Near, Socket Peer) : IDisposable
{
    public static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static async Task<SocketPair> ConnectAsync(Action<Socket>? prepare = null)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0) { Server = { ReceiveBufferSize = 16 * 1024 } };
        listener.Start();
        var near = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        prepare?.Invoke(near);
        await near.ConnectAsync(listener.LocalEndpoint, Stop);
        return new(near, await listener.AcceptSocketAsync(Stop));
    }

    /// <summary>How many bytes come before the FIN. Throws at a reset.</summary>
    public static async Task<long> CountToEndAsync(Socket socket)
    {
        var (buffer, count) = (new byte[64 * 1024], 0L);
        while (await socket.ReceiveAsync(buffer, Stop) is > 0 and var received)
            count += received;
        return count;
    }

    public void Dispose()
    {
        Near.Dispose();
        Peer.Dispose();
    }
}
