using System.Buffers.Binary;

namespace Pico.Tunnel.Resuming;

/// <summary>
/// The header before each batch of a resumable tunnel, in network byte order. A record without payload only acknowledges.
/// <code>
/// +---------------+-----------------------------------------------+
/// |   flags (8)   |         number of bytes that follow (24)      |
/// +---------------+-----------------------------------------------+
/// |        position of the first of them (the low 32 bits)        |
/// +---------------------------------------------------------------+
/// |    bytes that the sender has received (the low 32 bits)       |
/// +---------------------------------------------------------------+
/// </code>
/// </summary>
internal readonly record struct RecordHeader(byte Flags, int Length, uint Position, uint Received)
{
    /// <summary>The header's size in bytes, a multiple of the 4-byte WebSocket mask.</summary>
    public const int Size = 12;

    /// <summary>Acknowledge this record at once: the sender's replay log fills up, or it wants a sign of life.</summary>
    public const byte Acknowledge = 0x01;

    /// <summary>The sender ends the tunnel: nobody shall resume it.</summary>
    public const byte End = 0x02;

    public static RecordHeader Read(ReadOnlySpan<byte> source) => new(
        source[0],
        BinaryPrimitives.ReadInt32BigEndian(source) & 0xFF_FFFF,
        BinaryPrimitives.ReadUInt32BigEndian(source[4..]),
        BinaryPrimitives.ReadUInt32BigEndian(source[8..]));

    /// <summary>
    /// The position with these low 32 bits that is nearest to <paramref name="near"/>. This is unambiguous, because replay logs are far shorter than 2 GiB.
    /// </summary>
    public static long Widen(uint low, long near) => near + unchecked((int)(low - (uint)near));

    public void Write(Span<byte> target)
    {
        BinaryPrimitives.WriteInt32BigEndian(target, (Flags << 24) | Length);
        BinaryPrimitives.WriteUInt32BigEndian(target[4..], Position);
        BinaryPrimitives.WriteUInt32BigEndian(target[8..], Received);
    }
}
