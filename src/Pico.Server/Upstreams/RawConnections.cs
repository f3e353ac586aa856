using System.Collections.Concurrent;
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

    /// <summary>As <see cref="StreamSplice.RunAsync"/>, for a connection that a drain may close.</summary>
    public async Task<StreamError> SpliceAsync(SpliceEnd client, SpliceEnd service, TimeSpan idleTimeout, SpliceBytes bytes, CancellationToken cancellationToken)
    {
        var connection = new Connection(client, service, bytes);
        _open.TryAdd(connection, 0);
        var end = await StreamSplice.RunAsync(client, service, idleTimeout, bytes, time, cancellationToken);
        _open.TryRemove(connection, out _);
        return end;
    }

    /// <summary>
    /// Gives each open connection a turn in each half of <paramref name="left"/>. In the first half it closes those that are unused. In the second it closes those
    /// in use between an answer and the next request, and those that have waited long for an answer. Completes when they have all ended.
    /// </summary>
    public async Task CloseOneByOneAsync(TimeSpan left, CancellationToken patience)
    {
        var began = time.GetTimestamp();
        var all = _open.Keys;
        var waiting = all.Select((connection, i) => (Connection: connection, Turn: left / 2 * (i + 1) / (all.Count + 1))).ToList();
        while (waiting.Count > 0)
        {
            await Task.Delay(LookInterval, time, patience);
            var elapsed = time.GetElapsedTime(began);
            waiting.RemoveAll(w => !_open.ContainsKey(w.Connection));
            foreach (var (connection, turn) in waiting)
            {
                var idle = connection.Look(elapsed);
                var (isAnswered, isLong) = (idle > TimeSpan.Zero && !connection.AwaitsAnswer, idle >= LongPause);
                if (elapsed >= turn + (left / 2) ? isAnswered || isLong : elapsed >= turn && isAnswered && isLong)
                    connection.Close();
            }
        }
    }

    private sealed class Connection(SpliceEnd client, SpliceEnd service, SpliceBytes bytes)
    {
        private long _seen = -1;
        private TimeSpan _busyAt;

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
