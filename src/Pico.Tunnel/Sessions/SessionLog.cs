using Pico.Tunnel.Buffers;

namespace Pico.Tunnel.Sessions;

/// <summary>
/// Buffers a session's written bytes until the peer acknowledges them. An empty replay log holds no block. The caller holds the session's lock.
/// </summary>
internal sealed class SessionLog
{
    /// <summary>
    /// The bytes that every session may keep outside the budget, so that idle connections and small queries stay resumable when memory is short.
    /// </summary>
    public const int FreeBytes = 4 * 1024;

    private readonly Queue<Block> _blocks = new(capacity: 0); // all are full but the last
    private Block? _last;
    private int _head; // where the first block's bytes begin
    private int _tail; // where the last block's bytes end
    private int _capacity;

    /// <summary>The position of its oldest byte.</summary>
    public long Start { get; private set; }

    public int Length { get; private set; }

    /// <summary>The bytes charged to the budget.</summary>
    public int Held => Math.Max(0, _capacity - FreeBytes);

    private bool MayCompact => _head > 0 && Length < FreeBytes && _blocks.Count == 1;

    /// <summary>Returns how many more bytes of budget the replay log needs for the next <paramref name="count"/> bytes.</summary>
    public int FindGrowth(int count)
    {
        var lacking = Math.Max(0, count - (_last is null ? 0 : _last.Bytes.Length - (MayCompact ? Length : _tail)));
        var size = PoolFor(Length + count).MaxBufferSize;
        return GrowthBy((lacking + size - 1) / size * size);
    }

    /// <summary>
    /// Appends as much data as fits with <paramref name="spare"/> more bytes of budget, and returns the count.
    /// After a partial append, the replay log always holds at least <see cref="FreeBytes"/>.
    /// </summary>
    public int Append(ReadOnlySpan<byte> data, int spare)
    {
        if (MayCompact && _tail + data.Length > _last!.Bytes.Length)
        {
            _last.Bytes.AsSpan(_head, Length).CopyTo(_last.Bytes);
            (_head, _tail) = (0, Length);
        }

        var (added, pool) = (0, PoolFor(Length + data.Length));
        while (added < data.Length)
        {
            if (_last is null || _tail == _last.Bytes.Length)
            {
                if (GrowthBy(pool.MaxBufferSize) > spare)
                    pool = BlockPool.Small;
                if ((spare -= GrowthBy(pool.MaxBufferSize)) < 0)
                    break;
                Add(pool.Rent());
            }

            var count = Math.Min(data.Length - added, _last!.Bytes.Length - _tail);
            data.Slice(added, count).CopyTo(_last.Bytes.AsSpan(_tail));
            (_tail, added) = (_tail + count, added + count);
        }

        Length += added;
        return added;
    }

    /// <summary>Forgets the bytes before <paramref name="position"/>.</summary>
    public void Trim(long position)
    {
        var count = (int)Math.Clamp(position - Start, 0, Length);
        (Start, Length, _head) = (Start + count, Length - count, _head + count);
        while (_blocks.TryPeek(out var first) && (Length == 0 || _head >= first.Bytes.Length))
        {
            (_head, _capacity) = (_head - first.Bytes.Length, _capacity - first.Bytes.Length);
            _blocks.Dequeue().Dispose();
        }

        if (Length > 0)
            return;
        (_last, _head) = (null, 0);
        if (_blocks.Capacity > 16)
            _blocks.TrimExcess(); // a pooled connection may be idle for hours after one large response
    }

    /// <summary>Copies as many bytes as fit, and returns their count. <paramref name="position"/> must be within the replay log.</summary>
    public int Read(long position, Span<byte> target)
    {
        var (skip, total) = ((int)(position - Start) + _head, (int)Math.Min(target.Length, Start + Length - position));
        target = target[..total];
        foreach (var block in _blocks)
        {
            if (target.IsEmpty)
                break;
            var bytes = block.Bytes.AsSpan(Math.Min(skip, block.Bytes.Length));
            var count = Math.Min(bytes.Length, target.Length);
            bytes[..count].CopyTo(target);
            target = target[count..];
            skip = Math.Max(0, skip - block.Bytes.Length);
        }

        return total;
    }

    private static BlockPool PoolFor(int length) => length > 4 * FreeBytes ? BlockPool.Medium : BlockPool.Small;

    private int GrowthBy(int capacity) => Math.Max(0, _capacity + capacity - FreeBytes) - Held;

    private void Add(Block block)
    {
        _blocks.Enqueue(block);
        (_last, _tail, _capacity) = (block, 0, _capacity + block.Bytes.Length);
    }
}
