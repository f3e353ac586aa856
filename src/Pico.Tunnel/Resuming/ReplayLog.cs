using Pico.Tunnel.Buffers;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Resuming;

/// <summary>
/// The bytes that a tunnel has sent, until the peer acknowledges them. Positions count from the tunnel's first byte. No clock, no lock.
/// A large batch stays in its block. A small one is copied, since every batch has a block of 128 KiB. An empty log holds no block.
/// </summary>
internal sealed class ReplayLog(ReplayBudget budget)
{
    /// <summary>Below this size, the replay log may keep a mostly empty block to avoid a copy. A small budget lowers the threshold.</summary>
    private const int Little = 1024 * 1024;

    /// <summary>The replay log size that a low-latency path needs. More data would only queue in the sockets.</summary>
    private const long LeastNeed = 2 * 1024 * 1024;

    /// <summary>
    /// Replay log bytes per second of round-trip time. This is 1 Gbit/s, doubled because an acknowledgement may be requested only once per round trip.
    /// </summary>
    private const double NeedPerSecond = 2 * 125_000_000;

    /// <summary>Blocks for a single PING or PONG. Thousands of idle tunnels each hold one, which would overflow the pool of 4 KiB blocks.</summary>
    private static readonly BlockPool Tiny = new(blockSize: 128, maxKept: 8192);

    private long _need; // 0 until a round trip is known
    private Block? _first;
    private Block? _last;
    private long _start; // the position of the first block's first byte

    /// <summary>The position after the last byte.</summary>
    public long End { get; private set; }

    /// <summary>The memory of the replay log's blocks, in bytes.</summary>
    public long Held { get; private set; }

    /// <inheritdoc cref="TunnelTransport.WaitingStreams"/>
    public int WaitingStreams { get; set; }

    /// <summary>False while the sender has to wait for an acknowledgement.</summary>
    public bool HasRoom => Held < Bound;

    /// <summary>True if the replay log is at least a quarter full.</summary>
    public bool IsFilling => Held >= Bound / 4;

    private long Bound => Math.Min(budget.ShareOf(WaitingStreams), Math.Max(_need, LeastNeed));

    /// <summary>Records an acknowledgement's round trip. The minimum sets the replay log's size limit, because longer samples include queueing delay.</summary>
    public void RecordRoundTrip(TimeSpan roundTrip)
    {
        var need = Math.Max((long)(roundTrip.TotalSeconds * NeedPerSecond), LeastNeed);
        _need = _need == 0 ? need : Math.Min(_need, need);
    }

    /// <summary>Discards the measured round trip, because the next connection may take another path.</summary>
    public void ForgetRoundTrip() => _need = 0;

    /// <summary>Adds a batch's bytes. True if the replay log has taken the block itself, which stays readable until <see cref="Trim"/>.</summary>
    public bool Add(Block batch, int start, int end)
    {
        // The fuller the replay log, the fuller a block must be to avoid the copy, because wasted space would throttle the tunnel.
        var share = budget.ShareOf(WaitingStreams);
        var usedEighths = Held < Math.Min(Little, share / 8) ? 1 : Held < share / 2 ? 4 : 7;
        if (end - start < batch.Bytes.Length / 8 * usedEighths)
        {
            Copy(batch.Bytes.AsSpan(start..end));
            return false;
        }

        Link(batch, start, end);
        End += end - start;
        return true;
    }

    /// <summary>Gives back the blocks that lie wholly before <paramref name="position"/>.</summary>
    public void Trim(long position)
    {
        while (_first is { } block && _start + block.Entry.Length <= position)
        {
            _start += block.Entry.Length;
            _first = block.Entry.Next;
            if (_first is null)
                _last = null;
            Count(-block.Bytes.Length);
            block.Entry = default;
            block.Dispose();
        }
    }

    /// <summary>Copies as many bytes as fit, and returns their count. <paramref name="position"/> must not have been trimmed.</summary>
    public int Read(long position, Span<byte> target)
    {
        var (offset, count) = (position - _start, 0);
        for (var block = _first; block is not null && count < target.Length; block = block.Entry.Next)
        {
            ref var entry = ref block.Entry;
            if (offset >= entry.Length)
            {
                offset -= entry.Length;
                continue;
            }

            var bytes = block.Bytes.AsSpan(entry.Start..entry.End);
            if (entry.Mask != 0)
                WebSocketFrame.ApplyMask(bytes, entry.Mask);
            entry.Mask = 0;
            var part = bytes.Slice((int)offset, Math.Min(bytes.Length - (int)offset, target.Length - count));
            part.CopyTo(target[count..]);
            (offset, count) = (0, count + part.Length);
        }

        return count;
    }

    private static BlockPool PoolFor(long total) =>
        total <= Tiny.MaxBufferSize ? Tiny : total <= BlockPool.Small.MaxBufferSize ? BlockPool.Small : BlockPool.Medium;

    private void Copy(ReadOnlySpan<byte> bytes)
    {
        End += bytes.Length;
        while (!bytes.IsEmpty)
        {
            var hasSpace = _last is { Entry.Start: 0 } && _last.Entry.End < _last.Bytes.Length;
            if (!hasSpace)
                Link(PoolFor(Held + bytes.Length).Rent(), 0, 0);
            var count = Math.Min(bytes.Length, _last!.Bytes.Length - _last.Entry.End);
            bytes[..count].CopyTo(_last.Bytes.AsSpan(_last.Entry.End));
            _last.Entry.End += count;
            bytes = bytes[count..];
        }
    }

    private void Link(Block block, int start, int end)
    {
        block.Entry = new LogEntry { Start = start, End = end };
        if (_last is null)
            _first = block;
        else
            _last.Entry.Next = block;
        _last = block;
        Count(block.Bytes.Length);
    }

    private void Count(int bytes)
    {
        Held += bytes;
        budget.Add(bytes);
    }
}
