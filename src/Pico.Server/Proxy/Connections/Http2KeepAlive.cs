using Microsoft.AspNetCore.Connections;
using Pico.Core;
using Pico.Core.Tasks;
using Pico.Server.Limits.Idle;
using Pico.Server.Limits.Memory;
using Pico.Server.Proxy.General;
using Pico.Server.Proxy.Sites;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Gives an HTTP/2 connection its reservation, and ends it with GOAWAY when it has no streams, and either its memory is needed or its keep-alive time-out
/// is over. Kestrel's own time-out does not suffice: each PING restarts it, also the answer to one of Kestrel's.
/// </summary>
internal sealed class Http2KeepAlive(MemoryShare memory, ProxyOptions options, TimeProvider time)
{
    /// <summary>A pool may never read its idle connections, so the wait for a client's close needs a limit.</summary>
    private static readonly TimeSpan LongestTail = TimeSpan.FromMinutes(5);

    /// <summary>The limit for a connection whose memory others need.</summary>
    private static readonly TimeSpan ShortTail = TimeSpan.FromSeconds(30);

    private readonly TimeSpan _patience = options.IdleTimeout > TimeSpan.Zero && options.IdleTimeout < LongestTail ? options.IdleTimeout : LongestTail;

    /// <summary>Connection middleware, the first of the listener for HTTP/2.</summary>
    public async Task OnConnectionAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        if (!memory.TryTake(Reservation.Http2, MemoryPriority.Connection, out var charge))
            return;
        var work = connection.Features.Get<ConnectionWork>();
        var keepAlive = work?.KeepAlive;
        using var ended = new CancellationTokenSource();
        try
        {
            keepAlive?.AddCost(charge.Cost);
            work?.AwaitRequests(connection);
            if (keepAlive is not null && options.KeepAliveTimeout > TimeSpan.Zero)
                BackgroundTask.Own(CloseWhenIdleAsync(keepAlive, ended.Token), "watching an idle connection", connection, static client => client.Abort());
            await next(connection);
        }
        finally
        {
            await ended.CancelAsync();
            keepAlive?.AddCost(-charge.Cost);
            charge.Release();
        }

        // A connection counts as idle from its last write on, although the client may still be reading.
        var hasGivenWay = keepAlive is { HasGivenWay: true };
        var patience = hasGivenWay && ShortTail < _patience ? ShortTail : _patience;
        if (keepAlive is { IsClosing: true } || Http2FaultLog.HasEndedIdle(connection))
            await new ClientTail(((HandedOverConnection)connection).Original, patience, time).ClosedByClientAsync();
    }

    private async Task CloseWhenIdleAsync(KeepAlive keepAlive, CancellationToken ended)
    {
        var wait = options.KeepAliveTimeout;
        while (!keepAlive.IsClosing)
        {
            await Task.Delay(TimerWait.For(wait), time, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (ended.IsCancellationRequested)
                return;
            var idleSince = keepAlive.IdleSince ?? time.GetTimestamp();
            wait = options.KeepAliveTimeout - time.GetElapsedTime(idleSince);
            if (wait <= TimeSpan.Zero)
                keepAlive.TryClose(idleSince, givesWay: false);
        }
    }
}
