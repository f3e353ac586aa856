using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Pico.Server.Proxy.Connections;
using Pico.Server.Upstreams.Tunnels.Http;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Splicing;
using Pico.Tunnel.Transports;

namespace Pico.Server.Tcp;

/// <summary>
/// A client's TCP connection as an end of a splice. It is read through the transport's pipe, which has the bytes that were peeked at, and
/// written straight to the socket: the transport's own output knows no half-close. A <see cref="DirectConnection"/> is also read straight from it.
/// </summary>
internal sealed class SocketClient : SpliceEnd
{
    private readonly ConnectionContext _connection;
    private readonly Socket _socket;
    private readonly TimeProvider _time;
    private readonly ConnectionWork? _work; // a client that is over a limit has none
    private readonly Lock _lock = new();
    private Task? _reset;
    private volatile StreamError _error;

    /// <summary>Takes over <paramref name="connection"/>, whose socket is <paramref name="socket"/>.</summary>
    public SocketClient(ConnectionContext connection, Socket socket, TimeProvider time)
    {
        (_connection, _socket, _time, _work) = (connection, socket, time, connection.Features.Get<ConnectionWork>());
        Input = connection is DirectConnection ? new SocketReader(socket) : connection.Transport.Input;
        Relayed = _work?.Relayed ?? new RelayedSocket(socket);
        _work?.Relayed?.Begin();
        _work?.Peek = WaitingClient.PeekAt(Input);
    }

    /// <summary>How the socket is closed.</summary>
    public RelayedSocket Relayed { get; }

    /// <summary>True once the transport has closed the socket.</summary>
    public bool IsClosed => _socket.SafeHandle.IsClosed;

    /// <summary>Waits for the reset, if there is to be one and the client has not taken yet what came before.</summary>
    public Task WhenResetAsync()
    {
        lock (_lock)
            return _reset ?? Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override PipeReader Input { get; }

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlySequence<byte> data) => _socket.SendAllAsync(data);

    /// <inheritdoc/>
    public override void CompleteOutput() => Relayed.CompleteOutput();

    /// <inheritdoc/>
    public override SocketWatch? Watch => Relayed.Watch;

    /// <inheritdoc/>
    public override Task WhenTakenAsync(Task writing) => TcpState.WhenTakenAsync(_socket, writing, _time);

    /// <inheritdoc/>
    public override StreamError Error => _error;

    /// <inheritdoc/>
    /// <remarks>Only a cut by this node is reported. <see cref="Watch"/> cuts a connection that it finds broken.</remarks>
    public override void OnBroken(Action<object?> callback, object? state) => _work?.OnCut(() =>
    {
        _error = StreamError.Cancelled;
        callback(state);
    });

    /// <inheritdoc/>
    /// <remarks>If the service reset the connection, the client receives the earlier data before the reset. Only an idle time-out ends that wait early.</remarks>
    public override void Abort(StreamError error)
    {
        lock (_lock)
        {
            if (error == StreamError.ServiceReset)
                _reset ??= Task.Run(ResetWhenTakenAsync);
            if (_reset is not null && error != StreamError.IdleTimeout)
                return;
        }

        Reset(error);
    }

    private async Task ResetWhenTakenAsync()
    {
        await WhenTakenAsync(Task.CompletedTask);
        Reset(StreamError.ServiceReset);
    }

    private void Reset(StreamError error)
    {
        // A client that has lost its access gets nothing more. Any other still gets a transfer that is finished.
        if (error == StreamError.ServiceReset || _work?.Stopped.IsCancellationRequested == true)
            Relayed.Close();
        _connection.Abort(new ConnectionAbortedException($"The other side of the connection ended: {error}."));
    }
}
