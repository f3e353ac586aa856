using Microsoft.AspNetCore.Connections;
using Pico.Core.Tasks;
using Pico.Server.Limits.Idle;
using Pico.Server.Limits.Memory;
using Pico.Server.Node;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>
/// Carries out what <see cref="StallRules"/> decide. Kestrel has no event for a closed window, so this polls the HTTP/2 connections
/// that may hold bytes for a service. While none does, it has no timer.
/// </summary>
internal sealed class UploadWatcher(MemoryLedger memory, IdleConnections idle, TimeProvider time)
{
    private const string ForMemory =
        "An upload was reset: the service did not keep up with it, and unread uploads are using too much of this server's memory.";

    /// <summary>The poll interval. A burst of data causes earlier polls.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    /// <summary>Caps the time counted for one interval, so that a pause of this process is not blamed on a service.</summary>
    private static readonly TimeSpan LongestInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Lock _pollLock = new(); // taken before _lock, and only on the thread pool
    private HashSet<ConnectionUploads> _queued = []; // under _lock
    private bool _isPolling; // under _lock
    private Task _earlyPoll = Task.CompletedTask; // under _lock
    private long _received; // the bytes of all connections since the last poll
    private TimeSpan _now; // the sum of all intervals; under _pollLock
    private long _polledAt = time.GetTimestamp(); // under _pollLock

    /// <summary>The limit that the rules get. They keep uploads within two thirds of it, which is the room that admitted streams leave them.</summary>
    private long Limit => Math.Min(memory.Plan.Heap, memory.RoomForUploads / 2 * 3);

    /// <summary>Connection middleware in front of Kestrel's HTTP/2.</summary>
    public Task OnConnectionAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var uploads = new ConnectionUploads(this);
        connection.Features.Set(uploads);
        connection.Transport = new DuplexPipe(
            new DataCounter(connection.Transport.Input, uploads.RecordData, PaceAsync),
            new WindowUpdateCounter(connection.Transport.Output, uploads.RecordWindowUpdate));
        return next(connection);
    }

    /// <summary>Queues <paramref name="connection"/> for the next poll.</summary>
    public void Add(ConnectionUploads connection)
    {
        lock (_lock)
        {
            _queued.Add(connection);
            if (_isPolling)
                return;
            _isPolling = true;
        }

        ProcessLoop.Start("watching uploads", PollAsync, time, CancellationToken.None);
    }

    // Connections pause for a poll after a burst. On a busy node, they could otherwise fill the heap before the timer's poll runs.
    private Task PaceAsync(long bytes)
    {
        if (Interlocked.Add(ref _received, bytes) < StallRules.BytesPerPoll(Limit))
            return Task.CompletedTask;
        lock (_lock)
        {
            if (_earlyPoll.IsCompleted)
                _earlyPoll = BackgroundTask.TryAwaitAsync(PollEarlyAsync(), "watching uploads");
            return _earlyPoll;
        }
    }

    private async Task PollEarlyAsync()
    {
        await Task.Yield(); // queued requests begin first, so the poll sees their bytes
        Poll();
    }

    private async Task PollAsync()
    {
        do
        {
            await Task.Delay(Interval, time);
            Poll();
        }
        while (KeepsPolling());
    }

    private void Poll()
    {
        lock (_pollLock)
        {
            var timestamp = time.GetTimestamp();
            var elapsed = time.GetElapsedTime(_polledAt, timestamp);
            _polledAt = timestamp;
            _now += elapsed < LongestInterval ? elapsed : LongestInterval;
            PollQueued();
            Volatile.Write(ref _received, 0);
        }
    }

    private void PollQueued()
    {
        HashSet<ConnectionUploads>? connections = null;
        try
        {
            lock (_lock)
                (connections, _queued) = (_queued, []);
            ApplyRules(connections);
        }
        catch (OutOfMemoryException)
        {
            // The resets are needed most now, so the next poll tries these connections again.
            lock (_lock)
            {
                connections?.UnionWith(_queued);
                _queued = connections ?? _queued;
            }
        }
    }

    private void ApplyRules(HashSet<ConnectionUploads> connections)
    {
        var polled = connections.Select(connection => connection.Poll(_now)).ToList();
        UploadSample[][] samples = [.. polled.Select(connection => connection.Samples)];
        var (held, limit) = (samples.Sum(static uploads => uploads.Sum(static upload => upload.Unread)), Limit);
        foreach (var (connection, index) in StallRules.ChooseForMemory(samples, limit, wouldRefuse: extra => held + extra >= limit / 3 * 2, memory.Plan.Heap))
        {
            polled[connection].Uploads[index].Reset(ForMemory);
            held -= samples[connection][index].Unread;
        }

        memory.RecordUploads(held);
        // The rules begin to reset uploads at half of their room.
        idle.CloseWhile(() => memory.RoomForUploads + memory.HeldByClosing < 3 * held, most: held);
    }

    private bool KeepsPolling()
    {
        // An early poll empties the queue while it runs.
        lock (_pollLock)
        {
            lock (_lock)
                return _isPolling = _queued.Count > 0;
        }
    }
}
