using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Pico.Core;
using Pico.Server.Hosting.Ports;
using Pico.Server.Limits;
using Pico.Server.Node;
using Pico.Server.Tunnels.Http;

namespace Pico.Server.Hosting;

/// <summary>
/// One listening socket. Unlike Kestrel's own listener it asks <see cref="PortAdmission"/>, pauses when the system has no descriptor left, and can close
/// without resetting what the kernel has queued. Each of its connections has it as a feature.
/// </summary>
internal sealed class PortListener(Socket listener, ServerPort port, SocketConnectionContextFactory connections, PortAdmission admission, TimeProvider time) : IConnectionListener
{
    /// <summary>How far accepting may run ahead of serving. The memory that a connection needs shows only when it is served.</summary>
    private const int MaxUncounted = 256;

    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(100);

    /// <summary>No event says that the kernel's queue has become empty.</summary>
    private static readonly TimeSpan QueuePollInterval = TimeSpan.FromMilliseconds(5);

    /// <summary>The time for TCP handshakes that are under way when the port closes: a long round trip.</summary>
    private static readonly TimeSpan LastHandshakes = TimeSpan.FromMilliseconds(200);

    private readonly TaskCompletionSource _unbound = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ChangeSignal _changed = new();
    private volatile bool _hasEnded;
    private int _uncounted; // connections on their way from here to ClientConnections

    /// <inheritdoc/>
    public EndPoint EndPoint { get; } = listener.LocalEndPoint!;

    /// <summary>Which port it is.</summary>
    public ServerPort Port => port;

    /// <summary>The port of one endpoint that it listens for; null for the node's other ports.</summary>
    public EndpointPort? Owner { get; init; }

    /// <summary>True if it makes a <see cref="DirectConnection"/> of each socket.</summary>
    public bool IsDirect { get; init; }

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        if (admission.WhenOpen(port) is { IsCompleted: false } open)
            await Task.WhenAny(open, _unbound.Task);
        while (!_unbound.Task.IsCompleted)
        {
            if (MustPause())
                await _changed.WaitUntilAsync(() => !MustPause(), cancellationToken);
            else if (await TryAcceptAsync(cancellationToken) is { } connection)
                return connection;

            // This may be the thread that serves all sockets.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }

        _hasEnded = true;
        _changed.Raise();
        return null;
    }

    /// <summary>A drain knows of one more connection of this listener.</summary>
    public void NoteCounted()
    {
        Interlocked.Decrement(ref _uncounted);
        _changed.Raise();
    }

    /// <summary>Closes a port of clients. Completes when every connection that the kernel had accepted is being served.</summary>
    public async Task CloseAsync(CancellationToken patience)
    {
        if (_unbound.Task.IsCompleted)
            return;
        SynFilter.Attach(listener);
        await Task.Delay(LastHandshakes, time, patience);
        while (!_unbound.Task.IsCompleted && listener.Poll(TimeSpan.Zero, SelectMode.SelectRead))
            await Task.Delay(QueuePollInterval, time, patience);
        await UnbindAsync(patience);
        await _changed.WaitUntilAsync(() => _hasEnded && Volatile.Read(ref _uncounted) <= 0, patience);
    }

    /// <inheritdoc/>
    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        Unbind();
        return ValueTask.CompletedTask;
    }

    /// <summary>Closes the socket at once. The kernel resets the connections in its queue.</summary>
    public void Unbind()
    {
        _unbound.TrySetResult();
        listener.Dispose();
        _changed.Raise();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await UnbindAsync();
        connections.Dispose();
    }

    private bool MustPause() => port.IsForClients && Volatile.Read(ref _uncounted) >= MaxUncounted && !_unbound.Task.IsCompleted;

    private async ValueTask<ConnectionContext?> TryAcceptAsync(CancellationToken cancellationToken)
    {
        Socket? socket = null;
        PendingConnections.Place? place = null;
        try
        {
            socket = await listener.AcceptAsync(cancellationToken);
            if (!admission.Admits(socket, port, Owner))
                return null;

            socket.NoDelay = true;
            place = await admission.EnterAsync(socket, port, Volatile.Read(ref _uncounted));
            var connection = IsDirect || Owner is { IsPlainTcp: true } ? new DirectConnection(socket) : connections.Create(socket);
            socket = null;
            connection.Features.Set(this);
            if (place is not null)
                connection.Features.Set(place);
            place?.Connection = connection;
            place = null;
            Interlocked.Increment(ref _uncounted);
            return connection;
        }
        catch (SocketException exception) when (socket is null && exception.SocketErrorCode is not (SocketError.OperationAborted or SocketError.ConnectionAborted or SocketError.ConnectionReset))
        {
            if (!_unbound.Task.IsCompleted)
                admission.NoteFailure(port, exception);
            await _unbound.Task.WaitAsync(PauseAfterFailure, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return null;
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException or OutOfMemoryException)
        {
            if (exception is OutOfMemoryException)
                admission.ReportOutOfMemory(port);
            return null; // after an exception Kestrel would never accept again
        }
        finally
        {
            socket?.Dispose();
            place?.Dispose();
        }
    }
}
