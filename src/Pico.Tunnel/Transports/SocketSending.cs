using System.Buffers;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Pico.Tunnel.Transports;

/// <summary>Sends a stream's received data to a socket straight from its buffers.</summary>
public static class SocketSending
{
    /// <summary>Sends a prefix of <paramref name="data"/>, normally all of it, and returns its length.</summary>
    /// <remarks>The segments share a system call, and so wake the peer once.</remarks>
    public static ValueTask<int> SendSomeAsync(this Socket socket, ReadOnlySequence<byte> data)
    {
        ArgumentNullException.ThrowIfNull(socket);
        return data.IsSingleSegment ? socket.SendAsync(data.First) : new(socket.SendAsync(ArraysOf(data)));
    }

    private static List<ArraySegment<byte>> ArraysOf(in ReadOnlySequence<byte> data)
    {
        List<ArraySegment<byte>> arrays = [];
        foreach (var segment in data)
            arrays.Add(MemoryMarshal.TryGetArray(segment, out var array) ? array : segment.ToArray());
        return arrays;
    }
}
