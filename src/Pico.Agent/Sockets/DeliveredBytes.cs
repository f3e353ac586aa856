using Pico.Tunnel;
using Pico.Tunnel.Streams;

namespace Pico.Agent.Sockets;

/// <summary>
/// Counts the bytes delivered to a service. When the service closes the connection, delivery stops and the node gets the count. If a request raced
/// with the close and no byte of it arrived, the node can retry it regardless of its method. A stream of requests is never a session.
/// </summary>
internal sealed class DeliveredBytes(TimeProvider time)
{
    private const long Ended = -1;

    // A service's machine answers bytes for a connection that is closed with a reset, which takes a round trip.
    private static readonly TimeSpan MaxDoubt = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(1);

    private long _count;

    /// <summary>Counts <paramref name="bytes"/> that are about to be sent; false if the service has ended the connection, and they must not be.</summary>
    public bool TryBegin(int bytes)
    {
        // There is one sender: only the end can come between.
        var count = Volatile.Read(ref _count);
        return count != Ended && Interlocked.CompareExchange(ref _count, count + bytes, count) == count;
    }

    /// <summary>The service has ended the connection of <paramref name="stream"/> in order, which the caller passes on next.</summary>
    public async ValueTask EndAsync(IByteStream stream, ServiceConnection service)
    {
        var count = Interlocked.Exchange(ref _count, Ended);
        if (count != Ended)
            ((TunnelStream)stream).TellDelivered(await FindTakenAsync(count, service));
    }

    /// <summary>
    /// The service has reset the connection of <paramref name="stream"/>, which the caller passes on next. It may have read, and acted on, all that was sent: a reset acknowledges nothing, and the
    /// kernel delays the acknowledgement before it. That costs services nothing that close idle connections: they end the stream first, and then the kernel gives its end, even if a reset follows.
    /// </summary>
    public void Break(IByteStream stream)
    {
        var count = Interlocked.Exchange(ref _count, Ended);
        if (count != Ended)
            ((TunnelStream)stream).TellDelivered(count);
    }

    /// <summary>What was sent when the service had closed already, but the agent had not heard of it, arrived nowhere either.</summary>
    private async ValueTask<long> FindTakenAsync(long sent, ServiceConnection service)
    {
        var start = time.GetTimestamp();
        for (var pause = FirstPause; service.TryGetTaken(out var taken, out var isFinal); pause *= 2)
        {
            if (taken >= sent || isFinal)
                return Math.Min(taken, sent);
            if (time.GetElapsedTime(start) > MaxDoubt)
                break;
            await Task.Delay(pause, time);
        }

        return sent;
    }
}
