using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Pico.Tunnel.Lines;

namespace Pico.Server.Node;

/// <summary>
/// The socket of one of Kestrel's connections, written directly. A write that fails aborts the connection, and the next read says so.
/// A pipe above it would otherwise keep its blocks, and Kestrel would log a fault of the server.
/// </summary>
/// <param name="connection">Owns the socket.</param>
/// <param name="socket">Its socket.</param>
internal class ConnectionLine(ConnectionContext connection, Socket socket) : LineStream(socket, ownsSocket: false)
{
    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            await base.WriteAsync(buffer, cancellationToken);
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            connection.Abort();
        }
    }

    /// <summary>Only a pipe that is completed with unsent bytes writes synchronously. That must not block the thread which serves all sockets.</summary>
    public override void Write(ReadOnlySpan<byte> buffer) => connection.Abort();
}
