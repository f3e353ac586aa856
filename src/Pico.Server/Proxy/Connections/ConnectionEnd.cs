using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Pico.Tunnel.Transports;

namespace Pico.Server.Proxy.Connections;

/// <summary>How a client's connection shows that it broke.</summary>
internal static class ConnectionEnd
{
    /// <summary>
    /// True for what reading and writing throws when the connection is over: Kestrel makes an <see cref="IOException"/> of a reset, but hands on other errors of the socket as they are, such as the
    /// time-out of its keep-alive.
    /// </summary>
    public static bool IsConnectionEnd(this Exception exception) => exception is IOException or OperationCanceledException or SocketException;

    /// <summary>True if <paramref name="connection"/> is over in both directions, false if it is at most half-closed. Null if nothing tells.</summary>
    public static bool? IsOver(this ConnectionContext connection) => connection.Features.Get<IConnectionSocketFeature>() is { Socket: var socket }
        ? TcpState.IsOver(socket)
        : connection.Features.Get<StreamConnection>()?.IsBroken;
}
