using System.Buffers;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Relaying;

/// <summary>
/// Sends to a relayed socket, and lets its reader tell a break from an orderly end. The kernel reports a reset or a dead host only once.
/// If a send gets that report, the next receive returns EOF. After an orderly end, a send fails with another error (EPIPE).
/// A send does not always pass the report on, so the reader also asks <see cref="TcpFin"/>, which not every kernel answers.
/// </summary>
/// <param name="socket">The connection, which has one writer.</param>
/// <param name="sendSome">Sends a prefix of the bytes, with or without TLS, and returns its length.</param>
public sealed class SocketSender(Socket socket, Func<ReadOnlySequence<byte>, ValueTask<int>> sendSome)
{
    /// <summary>How long a reader waits for a send on a closed connection. Linux fails such a send at once.</summary>
    internal static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private bool _isSending;
    private TaskCompletionSource? _sendEnded; // set only by a reader that has come to EOF
    private volatile Exception? _break;

    /// <summary>True if a send has failed without a break, because one side had closed the connection.</summary>
    public bool HasFoundEnd { get; private set; }

    /// <summary>Sends all of <paramref name="data"/>.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask SendAsync(ReadOnlySequence<byte> data)
    {
        Volatile.Write(ref _isSending, true);
        try
        {
            while (!data.IsEmpty)
                data = data.Slice(await sendSome(data));
        }
        catch (Exception e) when ((e as SocketException ?? e.InnerException) is SocketException { SocketErrorCode: var error })
        {
            if (error is SocketError.ConnectionReset or SocketError.TimedOut or SocketError.HostUnreachable or SocketError.NetworkUnreachable)
                _break = e;
            else
                HasFoundEnd = true;
            throw;
        }
        finally
        {
            // Both sides use a full fence, so either the reader sees that the send has ended, or this method sees the reader's wait.
            Interlocked.Exchange(ref _isSending, false);
            Volatile.Read(ref _sendEnded)?.TrySetResult();
        }
    }

    /// <summary>Call this after reading EOF. Returns the break that a send has found, or null if none has.</summary>
    public async ValueTask<Exception?> FindBreakAsync(TimeProvider time)
    {
        if (!Volatile.Read(ref _isSending) || !TcpState.IsOver(socket))
            return _break;
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _sendEnded, ended);
        if (!Volatile.Read(ref _isSending))
            return _break;
        await ended.Task.WaitAsync(MaxWait, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // In doubt it is a break, because a cut must never look like an orderly end.
        return ended.Task.IsCompleted ? _break : new SocketException((int)SocketError.TimedOut);
    }
}
