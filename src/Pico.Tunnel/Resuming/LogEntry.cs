using Pico.Tunnel.Buffers;

namespace Pico.Tunnel.Resuming;

/// <summary>The range of a block that belongs to a <see cref="ReplayLog"/>.</summary>
internal struct LogEntry
{
    /// <summary>The block with the bytes that follow.</summary>
    public Block? Next;

    /// <summary>The data's offset in the block. 0 means that the data was copied in, and more can be appended.</summary>
    public int Start;

    public int End;

    /// <summary>The WebSocket mask still applied to the data; 0 for none.</summary>
    public uint Mask;

    public readonly int Length => End - Start;
}
