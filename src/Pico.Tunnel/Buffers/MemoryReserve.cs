namespace Pico.Tunnel.Buffers;

/// <summary>
/// Keeps the last third of the memory that the process may use for the work that it has. Whoever takes new clients without a plan asks first. Any thread.
/// </summary>
/// <param name="time">The clock.</param>
public sealed class MemoryReserve(TimeProvider time)
{
    /// <summary>The pause between two collections is this many times what the last one took.</summary>
    private const int PauseFactor = 20;

    private readonly long _threshold = Limit / 3 * 2;
    private readonly Lock _collecting = new();
    private long _nextCollection; // timestamp; under _collecting
    private long _live; // the bytes that the last collection left; under _collecting

    /// <summary>The bytes that the heap may have: by default three quarters of a container's limit, else the machine's memory.</summary>
    public static long Limit { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>True if <see cref="Limit"/> comes from a limit of the process, and is not the machine's memory.</summary>
    public static bool IsLimited => GC.GetConfigurationVariables().GetValueOrDefault("GCHeapHardLimit") is long and > 0;

    /// <summary>True while new clients are to be refused.</summary>
    public bool IsReached()
    {
        if (Limit == 0 || GC.GetTotalMemory(forceFullCollection: false) < _threshold)
            return false;

        // Garbage must refuse nobody, and a process that refuses everybody would not collect it by itself.
        lock (_collecting)
        {
            var began = time.GetTimestamp();
            // A flood does not wait for the next collection.
            if (began < _nextCollection)
                return _live >= _threshold || GC.GetTotalMemory(forceFullCollection: false) >= Limit / 4 * 3;
            BlockPool.Medium.Clear();
            BlockPool.Large.Clear();
            GC.Collect();
            _nextCollection = began + (PauseFactor * (time.GetTimestamp() - began));
            _live = GC.GetTotalMemory(forceFullCollection: false);
            return _live >= _threshold;
        }
    }
}
