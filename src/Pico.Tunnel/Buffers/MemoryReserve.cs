namespace Pico.Tunnel.Buffers;

/// <summary>
/// Keeps the last third of the memory that the process may use for the work that it has. Whoever takes new clients asks first. Any thread.
/// </summary>
/// <param name="time">The clock.</param>
public sealed class MemoryReserve(TimeProvider time)
{
    /// <summary>The pause between two collections is this many times what the last one took.</summary>
    private const int PauseFactor = 20;

    private readonly long _threshold = Limit / 3 * 2;
    private readonly Lock _collecting = new();
    private long _nextCollection; // timestamp; under _collecting
    private long _freed; // since the last collection; under _collecting
    private long _live; // the bytes that the last collection left; under _collecting

    /// <summary>The bytes that the heap may have: by default three quarters of a container's limit, else the machine's memory.</summary>
    public static long Limit { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>As <see cref="IsReached"/>, but garbage counts too. So it never collects, and only false is certain.</summary>
    /// <param name="extra">Bytes to add to the memory in use.</param>
    public bool MayBeReached(long extra) => Limit > 0 && GC.GetTotalMemory(forceFullCollection: false) + extra >= _threshold;

    /// <summary>True while new clients are to be refused.</summary>
    /// <param name="extra">Bytes to add to the memory in use, to ask what would happen then. It may be negative.</param>
    public bool IsReached(long extra = 0)
    {
        if (!MayBeReached(extra))
            return false;

        // Garbage must refuse nobody, and a process that refuses everybody would not collect it by itself.
        lock (_collecting)
        {
            var began = time.GetTimestamp();
            // A flood does not wait for the next collection.
            if (began < _nextCollection)
                return WasReachedByLiveData(extra) || GC.GetTotalMemory(forceFullCollection: false) + extra >= Limit / 4 * 3;
            BlockPool.Medium.Clear();
            BlockPool.Large.Clear();
            GC.Collect();
            _nextCollection = began + (PauseFactor * (time.GetTimestamp() - began));
            _freed = 0;
            _live = GC.GetTotalMemory(forceFullCollection: false);
            return _live + extra >= _threshold;
        }
    }

    /// <summary>True if <see cref="IsReached"/> holds for what the last collection left, and not merely because of garbage.</summary>
    /// <param name="extra">Bytes to add to the memory in use.</param>
    public bool WasReachedByLiveData(long extra)
    {
        lock (_collecting)
            return _live - _freed + extra >= _threshold;
    }

    /// <summary>Records that the caller has released <paramref name="bytes"/>, so that clients need not wait for the next collection.</summary>
    public void RecordFreed(long bytes)
    {
        lock (_collecting)
        {
            _freed += bytes;
            if (_freed >= Limit / 12) // this much garbage could pass for a flood
                _nextCollection = 0;
        }
    }
}
