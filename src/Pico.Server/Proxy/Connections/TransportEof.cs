using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Pico.Server.Tls;
using Pico.Tunnel.Transports;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Tells a client's orderly end from a reset that Kestrel's transport has reported as EOF (<see cref="TcpFin"/>).
/// The transport reads ahead, and disposes of the socket when a send fails. So the kernel is asked as soon as the transport stops reading.
/// </summary>
internal sealed class TransportEof
{
    private readonly ConnectionContext _connection;
    private readonly Socket _socket;
    private volatile bool _wasOrderly;

    /// <summary>Watches <paramref name="connection"/>, which must be the transport's own, for as long as it lives.</summary>
    public TransportEof(ConnectionContext connection, Socket socket)
    {
        _connection = connection;
        _socket = socket;
        connection.ConnectionClosed.UnsafeRegister(static eof => ((TransportEof)eof!).OnReadingStopped(), this);
    }

    /// <summary>Call this after reading EOF, with or without TLS. Returns the reset that caused it, or null if the end was orderly.</summary>
    public Exception? FindHiddenReset()
    {
        // TLS also returns EOF for close_notify, which is an orderly end even if a reset follows in place of a FIN.
        if (_connection.Features.Get<HandshakeReader>() is { } belowTls && !HasReturnedEof(belowTls))
            return null;
        return IsOrderly() || _wasOrderly ? null : new SocketException((int)SocketError.ConnectionReset);
    }

    private static bool HasReturnedEof(PipeReader input)
    {
        try
        {
            if (!input.TryRead(out var read))
                return false;
            input.AdvanceTo(read.Buffer.Start);
            return read.IsCompleted;
        }
        catch (Exception e) when (e.IsConnectionEnd())
        {
            return false;
        }
    }

    private void OnReadingStopped() => _wasOrderly = IsOrderly();

    /// <summary>A disposed socket counts as reset, because a send has failed or this node has aborted the connection.</summary>
    private bool IsOrderly()
    {
        if (_socket.SafeHandle.IsClosed)
            return false;
        return TcpFin.HasArrived(_socket) ?? TcpState.CountUnread(_socket) is not null;
    }
}
