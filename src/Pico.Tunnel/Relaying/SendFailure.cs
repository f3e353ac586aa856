using System.Net.Sockets;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Relaying;

/// <summary>
/// Lets a socket's reader tell a break from an orderly end. The kernel reports a reset or a dead host only once.
/// If a send gets that report, the next receive returns EOF. After an orderly end, a send fails with another error (EPIPE).
/// </summary>
/// <param name="socket">The connection. It has one writer, which reports each send.</param>
public sealed class SendFailure(Socket socket)
{
    private bool _isSending;
    private TaskCompletionSource? _sendEnded; // set only by a reader that has come to EOF
    private volatile Exception? _break;

    /// <summary>Call this before a send.</summary>
    public void BeginSend() => Volatile.Write(ref _isSending, true);

    /// <summary>Records the <paramref name="failure"/> of a send. Returns true if its <paramref name="error"/> means that the connection broke.</summary>
    public bool Record(Exception failure, SocketError error)
    {
        var isBreak = error is SocketError.ConnectionReset or SocketError.TimedOut or SocketError.HostUnreachable or SocketError.NetworkUnreachable;
        if (isBreak)
            _break = failure;
        return isBreak;
    }

    /// <summary>Call this after a send, and after <see cref="Record"/>.</summary>
    public void EndSend()
    {
        // Both sides use a full fence, so either the reader sees that the send has ended, or this method sees the reader's wait.
        Interlocked.Exchange(ref _isSending, false);
        Volatile.Read(ref _sendEnded)?.TrySetResult();
    }

    /// <summary>Call this after reading EOF. Returns the break that a send has found, or null if the end was orderly.</summary>
    public async ValueTask<Exception?> FindBreakAsync()
    {
        if (!Volatile.Read(ref _isSending) || !TcpState.IsOver(socket))
            return _break;
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _sendEnded, ended);
        // A send on a closed connection fails at once, so this wait needs no time-out.
        if (Volatile.Read(ref _isSending))
            await ended.Task;
        return _break;
    }
}
