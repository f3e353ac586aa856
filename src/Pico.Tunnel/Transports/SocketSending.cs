using System.Buffers;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Pico.Tunnel.Transports;

/// <summary>Sends a stream's received data to a socket straight from its buffers.</summary>
public static class SocketSending
{
    /// <summary>Sends all of <paramref name="data"/>. Its segments share a system call, and so wake the peer once.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public static async ValueTask SendAllAsync(this Socket socket, ReadOnlySequence<byte> data)
    {
        ArgumentNullException.ThrowIfNull(socket);
        while (!data.IsEmpty)
            data = data.Slice(data.IsSingleSegment ? await socket.SendAsync(data.First) : await socket.SendAsync(ArraysOf(data)));
    }

    private static List<ArraySegment<byte>> ArraysOf(in ReadOnlySequence<byte> data)
    {
        List<ArraySegment<byte>> arrays = [];
        foreach (var segment in data)
            arrays.Add(MemoryMarshal.TryGetArray(segment, out var array) ? array : segment.ToArray());
        return arrays;
    }
}
