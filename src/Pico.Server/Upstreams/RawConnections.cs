using System.Collections.Concurrent;
using Pico.Options;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;

namespace Pico.Server.Upstreams;

/// <summary>
/// The connections to TCP endpoints that pass this node, those relayed for other nodes included. Nothing can ask their clients to leave, so a drain closes them
/// one by one: a client's pool then refills at other nodes while most of its connections still work.
/// </summary>
internal sealed class RawConnections(TimeProvider time)
{
    /// <summary>A connection that carried nothing between two looks is idle.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>A shorter pause may lie within a request: with TLS or HTTP/2 the service's last bytes need not be its answer.</summary>
    private static readonly TimeSpan LongPause = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<Connection, byte> _open = new();
    private readonly ChangeSignal _closed = new();

    /// <summary>As <see cref="StreamSplice.RunAsync"/>, for a connection that a drain may close.</summary>
    public async Task<StreamError> SpliceAsync(SpliceEnd client, SpliceEnd service, TimeSpan idleTimeout, SpliceBytes bytes, CancellationToken cancellationToken)
    {
        var connection = new Connection(client, service, bytes);
        _open.TryAdd(connection, 0);
        var end = await StreamSplice.RunAsync(client, service, idleTimeout, bytes, time, cancellationToken);
        _open.TryRemove(connection, out _);
        _closed.Raise();
        return end;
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
            connection.Turn = left / 2 * (i + 1) / (all.Count + 1);
        while (!finishing.IsCompleted)
        {
            await finishing.WaitAsync(LookInterval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var elapsed = time.GetElapsedTime(began);
            foreach (var (connection, _) in _open)
            {
                var turn = connection.Turn ??= elapsed + LongPause;
                var idle = connection.Look(elapsed);
                var (isAnswered, isLong) = (idle > TimeSpan.Zero && !connection.AwaitsAnswer, idle >= LongPause);
                if (elapsed >= turn + (left / 2) ? isAnswered || isLong : elapsed >= turn && isAnswered && isLong)
                    connection.Close();
            }
        }
    }

    /// <summary>Completes when none is open. A relayed one can outlast its agent's tunnel while it passes on the last bytes.</summary>
    public Task WhenNoneAsync(CancellationToken deadline) => _closed.WaitUntilAsync(() => _open.IsEmpty, deadline);

    private sealed class Connection(SpliceEnd client, SpliceEnd service, SpliceBytes bytes)
    {
        private long _seen = -1;
        private TimeSpan _busyAt;

        /// <summary>From when on the drain may close it; null until the drain has seen it.</summary>
        public TimeSpan? Turn { get; set; }

        public bool AwaitsAnswer => bytes.AwaitsAnswer;

        /// <summary>For how long the looks have found it idle.</summary>
        public TimeSpan Look(TimeSpan now)
        {
            var before = _seen;
            _seen = bytes.There + bytes.Back;
            if (_seen != before || bytes.IsWriting)
                _busyAt = now;
            return now - _busyAt;
        }

        public void Close()
        {
            // With this error the client still gets all that the service has sent.
            client.Abort(StreamError.ServiceReset);
            service.Abort(StreamError.Cancelled);
        }
    }
}
