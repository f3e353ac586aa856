using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Pico.Tunnel.NetworkPaths;

namespace Pico.Server.Node;

/// <summary>
/// Writes directly to the socket of a Kestrel connection. A failed write aborts the connection, which the next read reports.
/// If the write threw instead, a pipe above this stream would never release its buffers, and Kestrel would log a server error.
/// </summary>
/// <param name="connection">Owns the socket.</param>
/// <param name="socket">Its socket.</param>
internal class ConnectionPath(ConnectionContext connection, Socket socket) : NetworkPathStream(socket, ownsSocket: false)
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

    /// <summary>Aborts, because a synchronous write could block the socket thread. Only a pipe that is completed with unsent bytes calls this.</summary>
    public override void Write(ReadOnlySpan<byte> buffer) => connection.Abort();
}
