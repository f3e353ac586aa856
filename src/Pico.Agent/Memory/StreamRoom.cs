using Pico.Tunnel.Buffers;

namespace Pico.Agent.Memory;

/// <summary>
/// Admits streams by available memory. Under a memory limit, each stream reserves its worst case, because idle streams can all wake at once.
/// Without a limit, admission depends on the memory in use. Thread-safe.
/// </summary>
/// <param name="plan">How the memory is divided.</param>
internal sealed class StreamRoom(MemoryPlan plan)
{
    private readonly MemoryReserve? _reserve = plan.IsLimited ? null : new(TimeProvider.System);
    private long _free = plan.Streams;

    /// <summary>The limit in words, to follow "its limit of".</summary>
    public string Limit => _reserve is not null
        ? $"{plan.Heap >> 20} MiB of memory"
        : $"memory: a heap of {plan.Heap >> 20} MiB supports {plan.Streams / MemoryPlan.StreamBytes} connections, or fewer with TLS";

    /// <summary>How many more streams without TLS fit in the plan.</summary>
    public long FreePlaces => Math.Max(Volatile.Read(ref _free), 0) / MemoryPlan.StreamBytes;

    /// <summary>Reserves memory for one stream, or returns null if none is left. Dispose of the result once the stream is fully released.</summary>
    public Place? TryTake(bool hasTls) => TryTake(hasTls ? MemoryPlan.TlsStreamBytes : MemoryPlan.StreamBytes);

    /// <summary>Reserves <paramref name="bytes"/> for any purpose, or returns null if they do not fit.</summary>
    public Place? TryTake(int bytes)
    {
        if (_reserve is not null)
            return _reserve.IsReached() ? null : new Place(this, 0);
        if (Interlocked.Add(ref _free, -bytes) >= 0)
            return new Place(this, bytes);
        Interlocked.Add(ref _free, bytes);
        return null;
    }

    /// <summary>Counts memory that is in use already, even beyond the plan.</summary>
    public Place Take(int bytes)
    {
        Interlocked.Add(ref _free, -bytes);
        return new Place(this, bytes);
    }

    /// <summary>A memory reservation, released on disposal.</summary>
    public readonly struct Place(StreamRoom room, int bytes) : IDisposable
    {
        /// <inheritdoc/>
        public void Dispose() => Interlocked.Add(ref room._free, bytes);
    }
}
