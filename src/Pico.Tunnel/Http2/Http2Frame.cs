using System.Buffers.Binary;

namespace Pico.Tunnel.Http2;

/// <summary>The frame types of RFC 9113 6 that Pico tells apart.</summary>
public enum Http2FrameType : byte
{
    /// <summary>A part of a body.</summary>
    Data = 0,

    /// <summary>The start of a block of headers.</summary>
    Headers = 1,

    /// <summary>The end of a stream by an error.</summary>
    Reset = 3,

    /// <summary>Settings, or their acknowledgement.</summary>
    Settings = 4,

    /// <summary>A probe of the connection, or its acknowledgement.</summary>
    Ping = 6,

    /// <summary>Credit for a stream or the connection.</summary>
    WindowUpdate = 8,

    /// <summary>A further part of a block of headers.</summary>
    Continuation = 9,
}

/// <summary>
/// The header of an HTTP/2 frame (RFC 9113 4.1).
/// <code>
///   | length (24) | type (8) | flags (8) | reserved (1) | stream (31) |
/// </code>
/// </summary>
public readonly record struct Http2Frame(int Length, Http2FrameType Type, byte Flags, int StreamId)
{
    /// <summary>The header's size in bytes.</summary>
    public const int Size = 9;

    /// <summary>The flag of the last frame of a block of headers.</summary>
    public const byte EndHeaders = 4;

    /// <summary>The flag of a stream's last frame, and of an acknowledgement.</summary>
    internal const byte EndStreamOrAck = 1;

    /// <summary>The largest payload that a peer may send without a setting.</summary>
    internal const int MaxLength = 16 * 1024;

    private const byte Padded = 8;

    /// <summary>True if the sender sends nothing more on the stream, apart from the rest of this block of headers.</summary>
    public bool EndsStream => Type is Http2FrameType.Data or Http2FrameType.Headers && (Flags & EndStreamOrAck) != 0;

    /// <summary>True for a part of a block of headers.</summary>
    public bool HasHeaders => Type is Http2FrameType.Headers or Http2FrameType.Continuation;

    /// <summary>True for the last part of a block of headers.</summary>
    public bool EndsHeaders => HasHeaders && (Flags & EndHeaders) != 0;

    /// <summary>True for the acknowledgement of SETTINGS.</summary>
    public bool IsSettingsAck => this is { Type: Http2FrameType.Settings, Length: 0 } && (Flags & EndStreamOrAck) != 0;

    /// <summary>True for a PING that is no acknowledgement.</summary>
    public bool AsksForPingAck => Type == Http2FrameType.Ping && (Flags & EndStreamOrAck) == 0;

    /// <summary>True for DATA whose first byte is the length of its padding.</summary>
    public bool IsPaddedData => this is { Type: Http2FrameType.Data, Length: > 0 } && (Flags & Padded) != 0;

    /// <summary>True for a well-formed frame of an extension, which a receiver must ignore (RFC 9113 5.5).</summary>
    public bool IsExtension => Type > Http2FrameType.Continuation && Length <= MaxLength;

    /// <summary>Reads the header at the start of <paramref name="bytes"/>.</summary>
    public static Http2Frame Read(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt32BigEndian(bytes) >>> 8, (Http2FrameType)bytes[3], bytes[4], BinaryPrimitives.ReadInt32BigEndian(bytes[5..]) & int.MaxValue);

    /// <summary>Writes the header to the start of <paramref name="bytes"/>.</summary>
    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt32BigEndian(bytes, (Length << 8) | (byte)Type);
        bytes[4] = Flags;
        BinaryPrimitives.WriteInt32BigEndian(bytes[5..], StreamId);
    }
}
