using System.Net.Sockets;
using Pico.Server.Limits.Memory;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Transports;

namespace Pico.Server.Limits.Idle;

/// <summary>
/// Tracks whether a client's connection is idle between HTTP requests, and closes it in order when its memory is needed. Any thread.
/// It begins with one request, which its protocol ends once it can close the connection. So a TCP connection never becomes idle.
/// </summary>
/// <param name="ledger">Counts what idle connections hold.</param>
/// <param name="time">The clock.</param>
/// <param name="socket">The connection's socket, if it has one.</param>
/// <param name="buffers">That socket's buffers.</param>
internal sealed class KeepAlive(MemoryLedger ledger, TimeProvider time, Socket? socket, ClientBuffers? buffers) : IDisposable
{
    private readonly Lock _lock = new(); // guards all fields
    private int _requests = 1;
    private long _idleSince;
    private long _cost;
    private IdleMemory _recorded;
    private Action? _close;
    private volatile bool _isClosing;
    private bool _isClosed;

    /// <summary>The timestamp at which its last request ended. Null while one runs, and once it is closing.</summary>
    public long? IdleSince
    {
        get
        {
            lock (_lock)
                return MayClose ? _idleSince : null;
        }
    }

    /// <summary>True once it has been asked to close.</summary>
    public bool IsClosing => _isClosing;

    /// <summary>True if that was because another client needs its room.</summary>
    public bool HasGivenWay { get; private set; }

    private bool MayClose => _requests == 0 && !_isClosing && !_isClosed;

    /// <summary>Names what closes the connection. A request that has begun to arrive by then must still be served.</summary>
    public void OnClose(Action close)
    {
        lock (_lock)
            _close = close;
    }

    /// <summary>Adds the cost of a reservation that the connection holds while it is idle, or removes a negative one.</summary>
    public void AddCost(long cost)
    {
        lock (_lock)
        {
            _cost += cost;
            Record();
        }
    }

    /// <summary>Counts a request in.</summary>
    public void BeginRequest()
    {
        lock (_lock)
        {
            _requests++;
            Record();
        }
    }

    /// <summary>Counts it out.</summary>
    public void EndRequest()
    {
        var now = time.GetTimestamp();
        lock (_lock)
        {
            _requests--;
            _idleSince = now;
            Record();
        }
    }

    /// <summary>As <see cref="TryClose"/>, unless the last response is still on its way, or the next request lies in the socket.</summary>
    public long? TryGiveWay(long idleSince)
    {
        if (IdleSince != idleSince)
            return null;
        var isInTransit = socket is not null && (!TcpState.HasTakenAll(socket) || TcpState.CountUnread(socket) > 0);
        return isInTransit ? null : TryClose(idleSince, givesWay: true);
    }

    /// <summary>Closes the connection if it has had no request since the timestamp <paramref name="idleSince"/>. Returns what that will free.</summary>
    public long? TryClose(long idleSince, bool givesWay)
    {
        Action? close;
        long freed;
        lock (_lock)
        {
            if (!MayClose || _idleSince != idleSince)
                return null;
            (_isClosing, HasGivenWay) = (true, givesWay);
            Record();
            (close, freed) = (_close, _recorded.Total);
        }

        close?.Invoke();
        return freed;
    }

    /// <summary>The connection has ended.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            (_isClosed, _close) = (true, null);
            Record();
        }
    }

    private void Record()
    {
        var now = _requests == 0 && !_isClosed ? new IdleMemory(_cost, buffers?.Growth ?? 0, _isClosing) : default;
        ledger.RecordIdle(_recorded, now);
        _recorded = now;
    }
}
