using System.Buffers.Binary;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>
/// Finds the frames that affect flow control in one direction of an HTTP/2 connection (RFC 9113 4.1, 6.9). It leaves all checks to Kestrel.
/// <code>
///   length (24) | type (8) | flags (8) | reserved (1) | stream (31) | payload
///   payload of WINDOW_UPDATE:            reserved (1) | increment (31)
/// </code>
/// </summary>
/// <remarks>Kestrel does not expose the connection's window, so it is counted from these frames.</remarks>
internal sealed class FrameScanner
{
    private const int PrefaceLength = 24;
    private const int HeaderLength = 9;
    private const int IncrementLength = 4;
    private const int TypeAt = 3;
    private const int StreamAt = 5;
    private const byte Data = 0;
    private const byte WindowUpdate = 8;

    private readonly byte[] _start = new byte[HeaderLength + IncrementLength];
    private readonly byte _type;
    private readonly Action<int, int> _onFrame;
    private int _wanted = HeaderLength;
    private int _filled;
    private int _toSkip;

    private FrameScanner(byte type, int toSkip, Action<int, int> onFrame)
    {
        _type = type;
        _toSkip = toSkip;
        _onFrame = onFrame;
    }

    /// <summary>Scans a client's bytes, beginning with its preface. It reports the stream and the length of each DATA frame.</summary>
    public static FrameScanner ForData(Action<int, int> onData) => new(Data, PrefaceLength, onData);

    /// <summary>Scans a server's bytes. It reports the stream and the increment of each WINDOW_UPDATE frame.</summary>
    public static FrameScanner ForWindowUpdates(Action<int, int> onUpdate) => new(WindowUpdate, 0, onUpdate);

    /// <summary>Takes the next bytes, which may begin and end anywhere in a frame.</summary>
    public void Scan(ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length > _toSkip)
        {
            var part = bytes.Slice(_toSkip, Math.Min(bytes.Length - _toSkip, _wanted - _filled));
            part.CopyTo(_start.AsSpan(_filled));
            bytes = bytes[(_toSkip + part.Length)..];
            _filled += part.Length;
            _toSkip = 0;
            if (_filled == _wanted)
                ReadStart();
        }

        _toSkip -= bytes.Length;
    }

    private void ReadStart()
    {
        var isReported = _start[TypeAt] == _type;
        if (isReported && _type == WindowUpdate && _filled == HeaderLength)
        {
            _wanted += IncrementLength;
            return;
        }

        var length = BinaryPrimitives.ReadInt32BigEndian(_start) >>> 8;
        _toSkip = HeaderLength + length - _filled;
        _wanted = HeaderLength;
        _filled = 0;
        if (isReported)
            _onFrame(Read31Bits(StreamAt), _type == Data ? length : Read31Bits(HeaderLength));
    }

    private int Read31Bits(int offset) => BinaryPrimitives.ReadInt32BigEndian(_start.AsSpan(offset)) & int.MaxValue;
}
