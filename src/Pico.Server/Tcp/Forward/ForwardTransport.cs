using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Pico.Server.Node;
using Pico.Server.Proxy.Access;
using Pico.Server.Proxy.Connections;
using Pico.Server.Tls;
using Pico.Server.Tunnels;
using Pico.Tunnel.NetworkPaths;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Tls;
using Pico.Tunnel.Transports;

namespace Pico.Server.Tcp.Forward;

/// <summary>
/// The transport of a forwarder's tunnel. Kestrel's upgraded stream would copy each byte, and queue small messages behind bulk transfers.
/// So the tunnel reads below HTTP, and writes straight to the socket. Reads still pass the pipe of Kestrel's transport, which cannot be stopped.
/// </summary>
internal static class ForwardTransport
{
    /// <summary>The transport for a request that was just <paramref name="upgraded"/>.</summary>
    public static WebSocketTransport Create(HttpContext context, Stream upgraded, TimeProvider time)
    {
        var address = TunnelUpgrade.AddressOf(context);
        if (FindOwnConnection(context) is not { } connection || TryOpenPath(connection) is not { } path)
            return new(upgraded, isClient: false, address, context.Abort);

        // Direct writes cannot overtake the upgrade response, because the node writes only after the client's HELLO.
        path.Tune(CongestionControl.OfSystem, time);
        var records = connection.Features.Get<RecordWriter>();
        records?.Redirect(RecordWriter.WriterOf(path));
        var stream = records is null ? new PlainStream(connection.Transport.Input, path) : PipeStream.Of(connection);
        return new(stream, isClient: false, address, context.Abort) { Line = path };
    }

    /// <summary>Returns null if the request's connection is multiplexed, or came through the client proxy or another tunnel.</summary>
    private static HalfOpenConnection? FindOwnConnection(HttpContext context) =>
        HttpProtocol.IsHttp11(context.Request.Protocol) && context.Features.Get<ClientProxyPass>() is null ? context.Features.Get<HalfOpenConnection>() : null;

    private static ConnectionPath? TryOpenPath(ConnectionContext connection)
    {
        try
        {
            return connection.Features.Get<IConnectionSocketFeature>() is { Socket: var socket }
                ? new(connection, socket) { MaxUnsent = RelayedSocket.MaxUnsent } // as for any client of this port
                : null;
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            return null; // the connection has failed, and the first read says so
        }
    }

    private sealed class PlainStream(PipeReader input, Stream output) : DuplexStream(input)
    {
        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            output.WriteAsync(buffer, cancellationToken);
    }
}
