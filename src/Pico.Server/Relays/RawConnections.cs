using System.Collections.Concurrent;
using Pico.Core;
using Pico.Server.Errors;
using Pico.Server.Node;
using Pico.Server.Relays.Legs;
using Pico.Server.Tunnels;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;

namespace Pico.Server.Relays;

/// <summary>What one of the <see cref="RawConnections"/> carries.</summary>
internal enum RawKind
{
    /// <summary>A connection to a TCP endpoint.</summary>
    Tcp,

    /// <summary>Another node's WebSocket or event stream.</summary>
    LongHttp,

    /// <summary>Another node's requests. That node has their time-outs.</summary>
    SharedHttp,
}

/// <summary>
/// The connections to TCP endpoints that pass this node, those relayed for other nodes included. Nothing can ask their clients to leave, so a drain closes them
/// one by one: a client's pool then refills at other nodes while most of its connections still work.
/// It also knows the HTTP streams that this node relays, since only their bytes tell here whether they are in use.
/// </summary>
internal sealed class RawConnections(TimeProvider time)
{
    /// <summary>A connection that carried nothing between two looks is idle.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>A shorter pause may lie within a request: with TLS or HTTP/2 the service's last bytes need not be its answer.</summary>
    private static readonly TimeSpan LongPause = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<Connection, byte> _open = new();
    private readonly ConcurrentDictionary<Connection, byte> _http = new();
    private readonly ChangeSignal _closed = new();

    /// <summary>How many connections and relayed HTTP streams are open, and were not closed by the drain.</summary>
    public int Count => _open.Concat(_http).Count(static entry => !entry.Key.IsClosed);

    /// <summary>How many the drain has closed because they were idle.</summary>
    public int ClosedIdle { get; private set; }

    /// <summary>How many the drain has closed although they were in use.</summary>
    public int ClosedInUse { get; private set; }

    /// <summary>
    /// As <see cref="StreamSplice.RunAsync"/>, for a connection that a drain may close. The result is <see cref="StreamError.Draining"/> then.
    /// </summary>
    public async Task<StreamError> SpliceAsync(EndPair pair, RawKind kind, CancellationToken cancellationToken)
    {
        var (list, connection) = (kind == RawKind.Tcp ? _open : _http, new Connection(pair, kind));
        list.TryAdd(connection, 0);
        try
        {
            var end = await StreamSplice.RunAsync(pair, cancellationToken);
            return connection.IsClosed ? StreamError.Draining : end;
        }
        finally
        {
            list.TryRemove(connection, out _);
            _closed.Raise();
        }
    }

    /// <summary>
    /// One look of a lingering node. It closes what has been idle for <paramref name="limit"/>, but no TCP connection that waits for an answer:
    /// a query can take longer. Those that are idle from the first look on get their turns within <paramref name="spread"/>.
    /// </summary>
    public void CloseIdle(TimeSpan now, TimeSpan limit, TimeSpan spread)
    {
        var all = _open.Keys;
        foreach (var (i, connection) in all.Index())
        {
            var turn = connection.Turn ??= limit + (spread * i / all.Count);
            if (connection.Look(now) >= limit && now >= turn && !connection.AwaitsAnswer)
                Close(connection, isIdle: true);
        }

        foreach (var (stream, _) in _http)
        {
            if (stream.Kind == RawKind.LongHttp && stream.Look(now) >= limit)
                Close(stream, isIdle: true);
        }
    }

    /// <summary>
    /// Gives each open connection a turn in each half of <paramref name="left"/>. In the first half it closes those that are unused. In the second it closes those
    /// in use between an answer and the next request, and those that have waited long for an answer. A connection that begins later,
    /// as for a node that has not heard of the drain, is left alone while it is young. Runs until <paramref name="finishing"/> completes.
    /// </summary>
    public async Task CloseOneByOneAsync(TimeSpan left, Task finishing)
    {
        var began = time.GetTimestamp();
        var all = _open.Keys;
        foreach (var (i, connection) in all.Index())
            connection.Restart(turn: left / 2 * (i + 1) / (all.Count + 1));
        while (!finishing.IsCompleted)
        {
            await finishing.WaitAsync(LookInterval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var elapsed = time.GetElapsedTime(began);
            foreach (var (connection, _) in _open)
            {
                var turn = connection.Turn ??= elapsed + LongPause;
                var idle = connection.Look(elapsed);
                var (isAnswered, isLong) = (idle > TimeSpan.Zero && !connection.AwaitsAnswer, idle >= LongPause);
                var mayStillMove = connection.Leg is not null && elapsed < TunnelExpiry.TimeToReplace; // its agent may need a new tunnel first
                if (elapsed >= turn + (left / 2) ? isAnswered || isLong : elapsed >= turn && isAnswered && isLong && !mayStillMove)
                    Close(connection, isIdle: isAnswered && isLong);
            }
        }
    }

    /// <summary>Completes when none is open. A relayed one can outlast its agent's tunnel while it passes on the last bytes.</summary>
    public Task WhenNoneAsync(CancellationToken deadline) => _closed.WaitUntilAsync(() => _open.IsEmpty, deadline);

    private void Close(Connection connection, bool isIdle)
    {
        if (connection.IsClosed)
            return;
        connection.Close();
        if (connection.Leg is not null)
            return; // its session is not cut, but waits for another
        if (isIdle)
            ClosedIdle++;
        else
            ClosedInUse++;
    }

    private sealed class Connection(EndPair pair, RawKind kind)
    {
        private IdleWatch _idle;

        /// <summary>From when on the drain may close it; null until the drain has seen it.</summary>
        public TimeSpan? Turn { get; set; }

        /// <summary>True once the drain has closed it. It may still pass on its last bytes.</summary>
        public bool IsClosed { get; private set; }

        public RawKind Kind => kind;

        public bool AwaitsAnswer => pair.Bytes.AwaitsAnswer;

        /// <summary>The leg of a session that it is, if any.</summary>
        public LegJoin? Leg => pair as LegJoin;

        /// <summary>For how long the looks have found it idle.</summary>
        public TimeSpan Look(TimeSpan now) => _idle.Measure(pair.Bytes.IsWriting ? null : pair.Bytes.There + pair.Bytes.Back, now);

        /// <summary>Forgets the earlier looks, whose times counted from another start.</summary>
        public void Restart(TimeSpan turn) => (Turn, _idle) = (turn, default);

        public void Close()
        {
            IsClosed = true;
            if (Leg is { } leg)
            {
                leg.EndUnlessWithdrawn(new(StreamError.PathLost, EndCause.NodeStopped)); // its session waits, as it would after a crash
                return;
            }

            // With this error the client still gets all that the service has sent.
            pair.Client.Abort(StreamError.ServiceReset);
            pair.Service.Abort(StreamError.Cancelled);
        }
    }
}
