using System.Collections.Concurrent;
using Pico.Tunnel;
using Pico.Tunnel.Splicing;

namespace Pico.Agent.Sockets;

/// <summary>
/// Tells an agent that stops which of its connections still deliver what a client has sent. Such a client may have closed long ago, as a print job does,
/// and would never learn of a cut. Thread-safe, but only one caller may use <see cref="CountRunning"/>.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class Uploads(TimeProvider time)
{
    /// <summary>The first bytes of a connection leave the server only after ACCEPT, so they get this long to arrive.</summary>
    private static readonly TimeSpan TimeToBegin = TimeSpan.FromSeconds(1);

    /// <summary>An upload that brings less in <see cref="DrainTimes.LongStreamGrace"/> has no backlog at the server, even on a line of 64 kbit/s.</summary>
    private const int LeastProgress = 16 * 1024;

    private readonly ConcurrentDictionary<EndPair, Progress> _connections = new();

    /// <summary>Includes <paramref name="connection"/> until <see cref="Remove"/>.</summary>
    public void Add(EndPair connection) => _connections[connection] = new(time.GetTimestamp());

    /// <summary>Forgets <paramref name="connection"/>.</summary>
    public void Remove(EndPair connection) => _connections.TryRemove(connection, out _);

    /// <summary>Counts the running uploads of the connections that began by the timestamp <paramref name="beganBy"/>. Progress shows between calls.</summary>
    public int CountRunning(long beganBy) => _connections.Count(entry => entry.Value.BeganAt <= beganBy && IsRunning(entry.Key, entry.Value));

    private bool IsRunning(EndPair connection, Progress progress)
    {
        if (connection.Bytes.There - progress.Bytes >= LeastProgress)
            (progress.Bytes, progress.MovedAt) = (connection.Bytes.There, time.GetTimestamp());
        if (connection.IsServiceBehind)
            return true;

        // A busy pool always has some query in the kernel, so those do not count.
        var hasBacklog = connection.Service.Watch is { HasUndelivered: true };
        if (connection.HasClientEnded)
            return hasBacklog;
        if (connection.HasUnansweredUpload)
            return hasBacklog || time.GetElapsedTime(progress.MovedAt) < DrainTimes.LongStreamGrace;
        return connection.Bytes.Back == 0 && time.GetElapsedTime(progress.BeganAt) < TimeToBegin;
    }

    private sealed record Progress(long BeganAt)
    {
        public long Bytes { get; set; }

        public long MovedAt { get; set; }
    }
}
