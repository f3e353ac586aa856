namespace Pico.Tunnel.Http2;

/// <summary>
/// Finds whether a service has to keep unsent responses for one HTTP/2 connection. Node.js rejects new calls on a connection for which it keeps 10 MB.
/// Guarded by the lock of its <see cref="CallWindows"/>.
/// </summary>
/// <param name="time">The clock.</param>
internal sealed class ResponseBacklog(TimeProvider time)
{
    /// <summary>How many bytes the responses may have announced, and not yet sent.</summary>
    public const int MaxAnnounced = 4 * 1024 * 1024;

    /// <summary>A reader that is behind for longer is slow. It stays so, since buffers make a slow reader catch up now and then.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(250);

    private readonly LinkedList<long> _behindSince = []; // a timestamp for each reader that is behind, oldest first
    private long _announced;

    /// <summary>True while an unfinished response has a slow reader, or much is still to come.</summary>
    public bool Exists => _announced > MaxAnnounced || (_behindSince.First is { } oldest && IsSlow(oldest));

    /// <summary>Records how many <paramref name="bytes"/> of a response are still to come, as far as its head has said.</summary>
    public void Expect(CallWindow call, long bytes)
    {
        bytes = Math.Max(0, bytes);
        _announced += bytes - call.Announced;
        call.Announced = bytes;
    }

    /// <summary>Compares what the reader of a call has left with the call's <paramref name="window"/>.</summary>
    public void Observe(CallWindow call, int window)
    {
        if (call.BehindSince is null && call.Unread > window / 2)
            call.BehindSince = _behindSince.AddLast(time.GetTimestamp());
        else if (call is { Unread: 0, BehindSince: { } since } && !IsSlow(since))
            RemoveReader(call);
    }

    /// <summary>The service has nothing more to send for the call.</summary>
    public void Remove(CallWindow call)
    {
        Expect(call, 0);
        RemoveReader(call);
    }

    private bool IsSlow(LinkedListNode<long> behindSince) => time.GetElapsedTime(behindSince.Value) > Patience;

    private void RemoveReader(CallWindow call)
    {
        if (call.BehindSince is { } since)
            _behindSince.Remove(since);
        call.BehindSince = null;
    }
}
