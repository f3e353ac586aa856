using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Pico.Agent.Sockets;

/// <summary>The stream below a service's TLS. TLS returns the same EOF for close_notify as for the socket's EOF, and only this stream can tell which.</summary>
/// <param name="socket">The connection, which this stream owns.</param>
internal sealed class EofTrackingStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    /// <summary>True once the socket has returned EOF.</summary>
    public bool HasReadEof { get; private set; }

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var reading = base.ReadAsync(buffer, cancellationToken);
        return buffer.IsEmpty ? reading : TrackAsync(reading);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<int> TrackAsync(ValueTask<int> reading)
    {
        var count = await reading;
        HasReadEof = count == 0;
        return count;
    }
}
