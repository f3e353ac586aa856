using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Ends connections that were answered before their request was read (RFC 9112 9.6). A plain close would become a reset when the request arrives,
/// and the client would report a broken pipe instead of the response. Any thread.
/// </summary>
internal sealed class LingeringClose(TimeProvider time)
{
    /// <summary>These connections have no reservation. Further ones close at once.</summary>
    private const int MaxConnections = 64;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private int _count;

    /// <summary>Sends a FIN behind the flushed response, and discards what the client sends until it closes too.</summary>
    public async Task CloseAsync(ConnectionContext connection)
    {
        try
        {
            if (Interlocked.Increment(ref _count) > MaxConnections || connection.Features.Get<IConnectionSocketFeature>() is not { Socket: var socket })
                return;
            socket.Shutdown(SocketShutdown.Send);
            using var patience = new CancellationTokenSource(Patience, time);
            await connection.Transport.Input.CopyToAsync(Stream.Null, patience.Token);
        }
        catch (Exception exception) when (exception.IsConnectionEnd() || exception is ObjectDisposedException)
        {
            // The client has had its time, or has left.
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }
}
