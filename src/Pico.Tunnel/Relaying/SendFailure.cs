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
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(1);

    private volatile bool _isSending;
    private volatile Exception? _break;

    /// <summary>Call this before a send.</summary>
    public void BeginSend() => _isSending = true;

    /// <summary>Records the <paramref name="failure"/> of a send. Returns true if its <paramref name="error"/> means that the connection broke.</summary>
    public bool Record(Exception failure, SocketError error)
    {
        var isBreak = error is SocketError.ConnectionReset or SocketError.TimedOut or SocketError.HostUnreachable or SocketError.NetworkUnreachable;
        if (isBreak)
            _break = failure;
        return isBreak;
    }

    /// <summary>Call this after a send, and after <see cref="Record"/>.</summary>
    public void EndSend() => _isSending = false;

    /// <summary>Call this after reading EOF. Returns the break that a send has found, or null if the end was orderly.</summary>
    public async ValueTask<Exception?> FindBreakAsync(TimeProvider time)
    {
        // A send on a closed connection fails at once, so this wait is short.
        while (_isSending && TcpState.IsOver(socket))
            await Task.Delay(Pause, time);
        return _break;
    }
}
