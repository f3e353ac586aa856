using Pico.Tunnel.Buffers;

namespace Pico.Agent.Forwarding;

/// <summary>
/// Admits streams. Under a memory limit it goes by what they can come to hold, because idle streams can all wake at once.
/// Without one, it goes by the memory that is in use. Any thread.
/// </summary>
/// <param name="plan">How much room there is.</param>
internal sealed class StreamRoom(MemoryPlan plan)
{
    private readonly MemoryReserve? _reserve = plan.IsLimited ? null : new(TimeProvider.System);
    private long _free = plan.Streams;

    /// <summary>The limit in words, to follow "its limit of".</summary>
    public string Limit => _reserve is not null
        ? $"{plan.Heap >> 20} MiB of memory"
        : $"memory: a heap of {plan.Heap >> 20} MiB carries {plan.Streams / MemoryPlan.StreamBytes} connections, or fewer with TLS";

    /// <summary>How many more streams without TLS the plan has room for.</summary>
    public long FreePlaces => Math.Max(Volatile.Read(ref _free), 0) / MemoryPlan.StreamBytes;

    /// <summary>Takes room for one stream; null if there is none. The caller disposes of it when nothing of the stream is left.</summary>
    public Place? TryTake(bool hasTls) => TryTake(hasTls ? MemoryPlan.TlsStreamBytes : MemoryPlan.StreamBytes);

    /// <summary>The same for anything else that holds so many <paramref name="bytes"/>.</summary>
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

    /// <summary>The room of one stream.</summary>
    public readonly struct Place(StreamRoom room, int bytes) : IDisposable
    {
        /// <inheritdoc/>
        public void Dispose() => Interlocked.Add(ref room._free, bytes);
    }
}
