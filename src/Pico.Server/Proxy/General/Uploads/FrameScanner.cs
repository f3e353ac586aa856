using System.Buffers.Binary;
using Pico.Tunnel.Http2;

namespace Pico.Server.Proxy.General.Uploads;

/// <summary>
/// Finds the frames that affect flow control in one direction of an HTTP/2 connection (RFC 9113 4.1, 6.9). It leaves all checks to Kestrel.
/// </summary>
/// <remarks>Kestrel does not expose the connection's window, so it is counted from these frames.</remarks>
internal sealed class FrameScanner
{
    private const int PrefaceLength = 24;
    private const int IncrementLength = 4;

    private readonly byte[] _start = new byte[Http2Frame.Size + IncrementLength];
    private readonly Http2FrameType _type;
    private readonly Action<int, int> _onFrame;
    private int _wanted = Http2Frame.Size;
    private int _filled;
    private int _toSkip;

    private FrameScanner(Http2FrameType type, int toSkip, Action<int, int> onFrame)
    {
        _type = type;
        _toSkip = toSkip;
        _onFrame = onFrame;
    }

    /// <summary>Scans a client's bytes, beginning with its preface. It reports the stream and the length of each DATA frame.</summary>
    public static FrameScanner ForData(Action<int, int> onData) => new(Http2FrameType.Data, PrefaceLength, onData);

    /// <summary>Scans a server's bytes. It reports the stream and the increment of each WINDOW_UPDATE frame.</summary>
    public static FrameScanner ForWindowUpdates(Action<int, int> onUpdate) => new(Http2FrameType.WindowUpdate, 0, onUpdate);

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
        var frame = Http2Frame.Read(_start);
        var isReported = frame.Type == _type;
        if (isReported && _type == Http2FrameType.WindowUpdate && _filled == Http2Frame.Size)
        {
            _wanted += IncrementLength;
            return;
        }

        _toSkip = Http2Frame.Size + frame.Length - _filled;
        _wanted = Http2Frame.Size;
        _filled = 0;
        if (isReported)
            _onFrame(frame.StreamId, _type == Http2FrameType.Data ? frame.Length : ReadIncrement());
    }

    private int ReadIncrement() => BinaryPrimitives.ReadInt32BigEndian(_start.AsSpan(Http2Frame.Size)) & int.MaxValue;
}
