using Microsoft.Extensions.Logging;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel;

/// <summary>What tunnels log. Event IDs 1000 to 1099.</summary>
internal static partial class TunnelLog
{
    [LoggerMessage(1000, LogLevel.Debug, "Tunnel with {Peer} ({Address}) ended (code {Error}): {Reason}")]
    private static partial void TunnelEnded(ILogger logger, string peer, string address, TunnelError error, string reason);

    [LoggerMessage(1001, LogLevel.Warning, "Tunnel with {Peer} ({Address}) is broken (code {Error}); closing it: {Reason}")]
    private static partial void TunnelBroken(ILogger logger, string peer, string address, TunnelError error, string reason);

    [LoggerMessage(1002, LogLevel.Error, "Tunnel with {Peer} ({Address}): a handler failed; closing the tunnel")]
    public static partial void HandlerFailed(ILogger logger, string peer, string address, Exception exception);

    [LoggerMessage(1003, LogLevel.Debug, "Tunnel with {Peer} ({Address}): stream {Stream} exceeded its window and was reset")]
    public static partial void WindowExceeded(ILogger logger, string peer, string address, uint stream);

    /// <summary>Logs a tunnel's end, as a warning if nothing else explains it.</summary>
    public static void ReportEnd(ILogger logger, string peer, string address, TunnelEnd end, bool isOrderly)
    {
        var isDismissed = end.Error.IsRejection() || end.Error == TunnelError.TooManyTunnels; // the owner logs why
        if (isOrderly || isDismissed || end.Error == TunnelError.TransportLost)
            TunnelEnded(logger, peer, address, end.Error, end.Message);
        else
            TunnelBroken(logger, peer, address, end.Error, end.Message);
    }

    /// <summary>Logs <paramref name="failure"/> if it is exhausted memory, which would otherwise pass for a broken connection.</summary>
    public static void ReportIfOutOfMemory(ILogger logger, string peer, string address, Exception? failure)
    {
        if (failure?.GetBaseException() is OutOfMemoryException)
            InsufficientMemory(logger, peer, address);
    }

    [LoggerMessage(1004, LogLevel.Error,
        "Insufficient memory: the tunnel with {Peer} ({Address}) loses its connection. Raise this process's memory limit.")]
    private static partial void InsufficientMemory(ILogger logger, string peer, string address);
}
