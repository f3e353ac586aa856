using System.Security.Authentication;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Pico.Tunnel.Transports;

namespace Pico.Server.Proxy.Connections;

/// <summary>What has arrived on a client's connection, whether or not it has been read.</summary>
/// <param name="Arrivals">The counters of the connection.</param>
/// <param name="CloseNotifySize">How many of its last bytes can be TLS's close_notify, and so no part of a request.</param>
internal readonly record struct ArrivedInput(TcpArrivals Arrivals, int CloseNotifySize = 0)
{
    // A record with an alert and AES-GCM. In TLS 1.3, only a record with one or two bytes of data is as small.
    private const int Tls13AlertSize = 24;
    private const int Tls12AlertSize = 31;

    /// <summary>Asks the kernel, or the stream of <c>forward</c>. Null if neither tells.</summary>
    public static ArrivedInput? Of(ConnectionContext connection)
    {
        if (connection.Features.Get<StreamConnection>() is { } stream)
            return new(stream.Arrivals);
        if (connection.Features.Get<IConnectionSocketFeature>() is not { Socket: var socket } || TcpState.ReadArrivals(socket) is not { } arrivals)
            return null;
        return new(arrivals, connection.Features.Get<ITlsHandshakeFeature>()?.Protocol switch
        {
            null => 0,
            SslProtocols.Tls13 => Tls13AlertSize,
            _ => Tls12AlertSize,
        });
    }
}
