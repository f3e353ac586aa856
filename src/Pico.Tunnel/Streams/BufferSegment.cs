using System.Buffers;
using Pico.Tunnel.Buffers;

namespace Pico.Tunnel.Streams;

/// <summary>One block of a stream's received data, or its part of a tunnel's block, linked to the next.</summary>
internal sealed class BufferSegment : ReadOnlySequenceSegment<byte>
{
    private Block? _block;

    /// <summary>Bytes written to the segment so far.</summary>
    public int End { get; private set; }

    /// <summary>Room for more at the end.</summary>
    public int Free => _block!.IsShared ? 0 : _block.Bytes.Length - End;

    /// <summary>The position after the last byte, counted from the beginning of the stream's buffer.</summary>
    public long EndIndex => RunningIndex + End;

    /// <summary>The segment that follows.</summary>
    public BufferSegment? Following => (BufferSegment?)Next;

    /// <summary>Takes over <paramref name="block"/>, at <paramref name="index"/> of the stream's buffer. <paramref name="data"/> lies in it already.</summary>
    public void Begin(Block block, ReadOnlyMemory<byte> data, long index) =>
        (_block, Memory, End, RunningIndex, Next) = (block, data, data.Length, index, null);

    /// <summary>Gives the block back.</summary>
    public void Return()
    {
        _block!.Dispose();
        _block = null;
        Memory = default;
        Next = null;
    }

    /// <inheritdoc cref="Block.Abandon"/>
    public void Abandon() => _block!.Abandon();

    /// <summary>Adds as much of <paramref name="data"/> as there is room for; gives what is left of it.</summary>
    public ReadOnlySpan<byte> Append(ReadOnlySpan<byte> data)
    {
        var count = Math.Min(Free, data.Length);
        data[..count].CopyTo(_block!.Bytes.AsSpan(End));
        End += count;
        // A reader may hold a sequence that ends in this segment: only the length of Memory changes, what it sees stays.
        Memory = _block.Bytes.AsMemory(0, End);
        return data[count..];
    }

    /// <summary>Links <paramref name="next"/> behind this segment.</summary>
    public void Link(BufferSegment next) => Next = next;
}
