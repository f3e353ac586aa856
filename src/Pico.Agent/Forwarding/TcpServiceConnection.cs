using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Forwarding;

/// <summary>
/// What plain and encrypted connections have in common: to tell a break from an end. The kernel tells of a reset, or of a machine that does not answer any more, once only: if that was a send, the
/// next receive gives the end of the stream, as if the service had ended it. After an end in order a send fails with another error (EPIPE).
/// </summary>
internal abstract class TcpServiceConnection : ServiceConnection
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(1);

    private volatile bool _isSending;
    private volatile Exception? _reset;

    /// <summary>Takes over <paramref name="socket"/>. The other parameters are those of <see cref="RelayedSocket.Begin"/>.</summary>
    protected TcpServiceConnection(Socket socket, SocketBudget? budget = null, int ownBytes = 0)
    {
        (Socket, Relayed) = (socket, new RelayedSocket(socket));
        Relayed.Begin(budget, ownBytes);
    }

    /// <inheritdoc/>
    public sealed override EndPoint? RemoteAddress
    {
        get
        {
            try
            {
                return Socket.RemoteEndPoint;
            }
            catch (SocketException)
            {
                return null; // the service has reset the connection already
            }
        }
    }

    public sealed override SocketWatch? Watch => Relayed.Watch;

    public sealed override SocketShare? Share => Relayed.Share;

    protected Socket Socket { get; }

    protected RelayedSocket Relayed { get; }

    public sealed override SocketWatch StartWatch(SocketWatcher watcher, Action<Exception> onBroken) =>
        Relayed.Watch = new SocketWatch(watcher, Socket, onBroken);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public sealed override async ValueTask SendAsync(ReadOnlySequence<byte> data)
    {
        _isSending = true;
        Watch?.RecordUse();
        Share?.BeginSend((int)data.Length);
        try
        {
            await SendAllAsync(data);
        }
        catch (Exception e) when ((e as SocketException ?? e.InnerException) is SocketException { SocketErrorCode: var error })
        {
            if (IsBreak(error))
                _reset = e;
            else
                Watch?.RecordHalfClose();
            throw;
        }
        finally
        {
            _isSending = false;
            Share?.EndSend();
        }
    }

    public sealed override async ValueTask<Exception?> FindResetAsync(TimeProvider time)
    {
        // On a connection that is over no send lasts.
        while (_isSending && TcpState.IsOver(Socket))
            await Task.Delay(Pause, time);
        return _reset;
    }

    public sealed override Task WhenTakenAsync(Task sending, TimeProvider time) => TcpState.WhenTakenAsync(Socket, sending, time);

    public sealed override void Abort() => Relayed.Reset();

    public sealed override void Close() => Relayed.Close();

    public override void Dispose()
    {
        Relayed.Finish();
        Relayed.Close();
    }

    private static bool IsBreak(SocketError error) =>
        error is SocketError.ConnectionReset or SocketError.TimedOut or SocketError.HostUnreachable or SocketError.NetworkUnreachable;

    /// <inheritdoc cref="SendAsync"/>
    protected abstract ValueTask SendAllAsync(ReadOnlySequence<byte> data);
}
