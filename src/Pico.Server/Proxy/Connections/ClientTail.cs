using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Pico.Core.Tasks;
using Pico.Tunnel.Transports;

namespace Pico.Server.Proxy.Connections;

/// <summary>What was written to a client's connection last, and is still on its way when its writer is done with it.</summary>
internal sealed class ClientTail(ConnectionContext connection, TimeSpan idleTimeout, TimeProvider time)
{
    /// <summary>Even a very slow client has read this much before the keep-alive time-out is over.</summary>
    private const int FewBytes = 64 * 1024;

    /// <summary>How often the kernel is asked what the client has taken.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>How long Kestrel's last write may take to reach the kernel.</summary>
    private static readonly TimeSpan LastWrite = TimeSpan.FromMilliseconds(100);

    /// <summary>As <see cref="FlushedTakenAsync"/>, after a write by Kestrel, which may not have reached the kernel yet.</summary>
    public async Task TakenAsync()
    {
        await Task.Delay(LastWrite, time);
        await FlushedTakenAsync();
    }

    /// <summary>Completes when the client has all that the kernel was given, or did not take it in time. A reset would throw that away.</summary>
    public async Task FlushedTakenAsync()
    {
        if (connection.Features.Get<IConnectionSocketFeature>() is { Socket: var socket } && !TcpState.IsAtRest(socket))
            await WaitAsync(TcpState.HasTakenAll);
    }

    /// <summary>Sees to it that the connection ends: the transport would wait without end for a client that takes no more.</summary>
    public void WatchClose() => BackgroundTask.Own(WatchCloseAsync(), "closing a client's connection", connection, static client => client.Abort());

    /// <summary>The task of <see cref="WatchClose"/>.</summary>
    internal async Task WatchCloseAsync()
    {
        if (!await WaitAsync(TcpState.IsOver))
            connection.Abort(new ConnectionAbortedException("The client did not read the end of the response."));
    }

    /// <summary>
    /// Lets an HTTP/2 client close first, which it does when it has read the GOAWAY. A balancer can still hold megabytes for it, and the client sends
    /// frames while it reads them. A closed connection would answer those with a reset, which discards the rest. A drain ends this wait.
    /// </summary>
    public async Task ClosedByClientAsync()
    {
        if (connection.Features.Get<IConnectionSocketFeature>() is not { Socket: var socket } || (TcpState.CountBytes(socket) ?? 0) <= FewBytes)
            return;
        var closeRequested = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        await WaitAsync(client => closeRequested.IsCancellationRequested || TcpState.HasPeerEnded(client) || TcpState.IsOver(client));
    }

    /// <summary>Asks until <paramref name="isDone"/> is true; false if the client took nothing for longer than a body may stand still.</summary>
    private async Task<bool> WaitAsync(Func<Socket, bool> isDone)
    {
        if (connection.Features.Get<IConnectionSocketFeature>() is not { Socket: var socket })
            return true;
        var (idle, acknowledged) = (TimeSpan.Zero, 0L);
        while (idle < idleTimeout || idleTimeout == TimeSpan.Zero)
        {
            await Task.Delay(Interval, time);
            if (isDone(socket))
                return true;
            TcpState.TryGetAcknowledged(socket, out var bytes, out _);
            idle = bytes > acknowledged ? TimeSpan.Zero : idle + Interval;
            acknowledged = bytes;
        }

        return false;
    }
}
