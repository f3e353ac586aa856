using Pico.Tunnel;
using Pico.Tunnel.Relaying;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// Tells a service that its HTTP/1.1 client has left. TCP shows the same FIN for a client that half-closes and for one that closes.
/// But the first sends it together with its request, and the second gives up later. So a late FIN is passed on, and the service decides as it does
/// without Pico. An early one is kept back, because many servers would drop the request.
/// One serves all requests of a connection, and allocates nothing. <see cref="Record"/> may come from any thread.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class ClientFin(TimeProvider time)
{
    /// <summary>A FIN within this time of the request's end is a half-close.</summary>
    public static readonly TimeSpan HalfCloseTime = WaitingClient.HalfCloseTime;

    private const long NotYet = long.MaxValue;

    private long _finAt = NotYet;
    private long _requestEndedAt = NotYet;
    private object? _service; // a TunnelStream or an Action, while the service has the whole request

    /// <summary>True if the FIN has come, and is late for the present request.</summary>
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
    /// A request's head was read at the timestamp <paramref name="now"/>. <paramref name="isWhole"/>: nothing more of the request is to come.
    /// </summary>
    public void BeginRequest(long now, bool isWhole)
    {
        Volatile.Write(ref _service, null);
        Volatile.Write(ref _requestEndedAt, isWhole ? now : NotYet);
    }

    /// <summary>The whole request is written to <paramref name="stream"/>. A late FIN half-closes that, also one that has come already.</summary>
    public void PassTo(TunnelStream stream) => Follow(stream);

    /// <summary>The same for a service that speaks HTTP/2, which has no half-close after a request. A late FIN calls <paramref name="cancel"/>.</summary>
    public void PassTo(Action cancel) => Follow(cancel);

    /// <summary>
    /// The exchange is over. Gives <see cref="HasClientLeft"/>. If that is false, the stream will not be touched, and may serve another client.
    /// </summary>
    public bool Release()
    {
        // The exchange is a fence, as in Record: either that sees no stream, or this sees the FIN.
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
