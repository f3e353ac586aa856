using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Pico.Server.Tls;
using Pico.Tunnel.Transports;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Tells a client's orderly end from a reset that Kestrel's transport has reported as EOF (<see cref="TcpFin"/>).
/// The transport reads ahead, and disposes of the socket when a send fails. So the kernel is also asked when the transport reports its EOF.
/// </summary>
internal sealed class TransportEof
{
    private readonly HandshakeReader? _belowTls;
    private readonly Socket _socket;
    private volatile bool _wasOrderly;

    /// <summary>Watches <paramref name="connection"/>, which must be the transport's own, for as long as it lives.</summary>
    public TransportEof(ConnectionContext connection, Socket socket)
    {
        _belowTls = connection.Features.Get<HandshakeReader>();
        _belowTls?.TracksEof = true;
        _socket = socket;
        connection.ConnectionClosed.UnsafeRegister(static eof => ((TransportEof)eof!).OnReadingStopped(), this);
    }

    /// <summary>Call this after reading EOF, with or without TLS. Returns the reset that caused it, or null if the end was orderly.</summary>
    public Exception? FindHiddenReset()
    {
        // TLS also returns EOF for close_notify, which is an orderly end even if a reset follows in place of a FIN.
        if (_belowTls is { HasReadEof: false })
            return null;
        return IsOrderly() || _wasOrderly ? null : new SocketException((int)SocketError.ConnectionReset);
    }

    private void OnReadingStopped() => _wasOrderly = IsOrderly();

    /// <summary>A socket that was disposed of before anyone could ask counts as reset, because a send has failed or this node has aborted it.</summary>
    private bool IsOrderly()
    {
        if (_socket.SafeHandle.IsClosed)
            return false;
        return TcpFin.HasArrived(_socket) ?? TcpState.CountUnread(_socket) is not null;
    }
}
