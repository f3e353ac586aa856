using Pico.Tunnel;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Tells a service that its HTTP/1.1 client has left. TCP shows the same FIN for a client that half-closes and for one that closes.
/// But a half-close comes with the request, while a client that gives up closes later.
/// So a late FIN is passed on, and the service reacts as it would without Pico. An early FIN is withheld, because many servers would drop the request.
/// One instance serves all requests of a connection, and allocates nothing. Any thread may call <see cref="Record"/>.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class ClientFin(TimeProvider time)
{
    /// <summary>A FIN within this time of the request's end is a half-close.</summary>
    public static readonly TimeSpan HalfCloseTime = WaitingClient.HalfCloseTime;

    private const long NotYet = long.MaxValue;

    private long _finAt = NotYet;
    private long _requestEndedAt = NotYet;
    private object? _service; // the TunnelStream or Action that a late FIN goes to; set while the service has the whole request

    /// <summary>True if the FIN arrived more than <c>HalfCloseTime</c> after the current request's end.</summary>
    public bool HasClientLeft =>
        Volatile.Read(ref _finAt) is not NotYet and var finAt
        && Volatile.Read(ref _requestEndedAt) is not NotYet and var endedAt
        && time.GetElapsedTime(endedAt, finAt) > HalfCloseTime;

    /// <summary>The client's FIN has come.</summary>
    public void Record()
    {
        Interlocked.CompareExchange(ref _finAt, time.GetTimestamp(), NotYet);
        PassOnIfLate();
    }

    /// <summary>
    /// Records that a request's head was read at timestamp <paramref name="now"/>. <paramref name="isWhole"/> is true if the request is already complete.
    /// </summary>
    public void BeginRequest(long now, bool isWhole)
    {
        Volatile.Write(ref _service, null);
        Volatile.Write(ref _requestEndedAt, isWhole ? now : NotYet);
    }

    /// <summary>
    /// Call this once the whole request is written to <paramref name="stream"/>. A late FIN, even one already received, then half-closes the stream.
    /// </summary>
    public void PassTo(TunnelStream stream) => Follow(stream);

    /// <summary>Makes a late FIN call <paramref name="cancel"/>. This is for HTTP/2 services, which have no half-close after a request.</summary>
    public void PassTo(Action cancel) => Follow(cancel);

    /// <summary>Ends the exchange and returns <see cref="HasClientLeft"/>. If false, the stream will not be touched, and may serve another client.</summary>
    public bool Release()
    {
        // Interlocked.Exchange is a fence, so either Record sees no stream, or this method sees the FIN.
        Interlocked.Exchange(ref _service, null);
        return HasClientLeft;
    }

    private void Follow(object service)
    {
        if (_requestEndedAt == NotYet)
            Volatile.Write(ref _requestEndedAt, time.GetTimestamp());
        Interlocked.Exchange(ref _service, service);
        PassOnIfLate();
    }

    private void PassOnIfLate()
    {
        var service = Volatile.Read(ref _service);
        if (!HasClientLeft)
            return;
        (service as TunnelStream)?.CompleteOutput();
        (service as Action)?.Invoke();
    }
}
