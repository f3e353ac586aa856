using System.Net;
using System.Net.Sockets;

namespace Pico.TestSupport;

/// <summary>
/// Gives ports to programs that cannot be asked which one they took. The range lies below the kernel's range for outgoing connections, and
/// no port is given twice, so a port that is free now stays free until its program binds it. Test processes that run side by side take different
/// blocks of the range: a process owns a block while it listens on the block's first port.
/// </summary>
public static class Ports
{
    private const int First = 10_000;
    private const int BlockSize = 200;
    private const int Blocks = 110;

    // CI starts a Kubernetes on this machine while tests run. Its programs listen at and around these ports.
    private static readonly int[] OfKubernetes = [10_257, 23_790, 23_800];

    private static readonly List<Socket> Claims = []; // also the lock
    private static int _next;
    private static int _end;

    /// <summary>A port on which nobody listens.</summary>
    public static int Free()
    {
        lock (Claims)
        {
            while (true)
            {
                if (_next == _end)
                    ClaimBlock();
                var port = _next++;
                using var socket = TryBind(port, listens: false);
                if (socket is not null)
                    return port;
            }
        }
    }

    /// <summary>Several such ports.</summary>
    public static int[] Free(int count) => [.. Enumerable.Range(0, count).Select(_ => Free())];

    private static void ClaimBlock()
    {
        var start = Random.Shared.Next(Blocks);
        for (var i = 0; i < Blocks; i++)
        {
            var first = First + ((start + i) % Blocks * BlockSize);
            if (OfKubernetes.Any(port => port >= first && port < first + BlockSize) || TryBind(first, listens: true) is not { } claim)
                continue;
            Claims.Add(claim);
            (_next, _end) = (first + 1, first + BlockSize);
            return;
        }

        throw new InvalidOperationException($"No free block of ports from {First} to {First + (Blocks * BlockSize) - 1}.");
    }

    private static Socket? TryBind(int port, bool listens)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(listens ? IPAddress.Loopback : IPAddress.Any, port));
            if (listens)
                socket.Listen(1);
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }
}
