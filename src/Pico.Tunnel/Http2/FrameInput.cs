using System.Buffers;

namespace Pico.Tunnel.Http2;

/// <summary>
/// Copies a service's HTTP/2 frames for .NET's client, and reports them to the flow control. For one reader. It makes three changes:
/// (1) A response's head gets the field that names its window, in a further CONTINUATION.
/// (2) The acknowledgements of the flow control's own SETTINGS are dropped.
/// (3) So are the frames of extensions, such as ORIGIN, for which the client would close the connection.
/// </summary>
/// <param name="windows">The flow control.</param>
/// <param name="number">The connection's number among its <see cref="BudgetedConnections"/>.</param>
internal sealed class FrameInput(CallWindows windows, int number)
{
    private readonly byte[] _buffer = new byte[Http2Frame.Size + BudgetedConnections.FieldLength];
    private ReadOnlyMemory<byte> _own; // the part of _buffer that the client gets next
    private int _payloadLeft;
    private bool _dropsPayload;
    private bool _hasBegun;
    private bool _isInHeaders;
    private bool _isInHead; // those headers leave their stream open, so a body may follow
    private int _streamToName; // 0 unless the field follows this payload

    /// <summary>True if the client can read without more input.</summary>
    public bool HasOwnBytes => !_own.IsEmpty || (_streamToName != 0 && _payloadLeft == 0);

    /// <summary>Copies what needs no more input, and returns its length.</summary>
    public int TakeOwnBytes(Span<byte> to)
    {
        if (_own.IsEmpty)
            AddField();
        var count = Math.Min(_own.Length, to.Length);
        _own.Span[..count].CopyTo(to);
        _own = _own[count..];
        return count;
    }

    /// <summary>Copies as much as it can, and returns how many bytes it has written. <paramref name="from"/> keeps the rest.</summary>
    public int Copy(ref ReadOnlySequence<byte> from, Span<byte> to)
    {
        var count = 0;
        while (count < to.Length)
        {
            if (HasOwnBytes)
                count += TakeOwnBytes(to[count..]);
            else if (_payloadLeft > 0 && !from.IsEmpty)
                count += CopyPayload(ref from, to[count..]);
            else if (!TryBeginFrame(ref from))
                break;
        }

        return count;
    }

    private int CopyPayload(ref ReadOnlySequence<byte> from, Span<byte> to)
    {
        var count = (int)Math.Min(Math.Min(_payloadLeft, to.Length), from.Length);
        from.Slice(0, count).CopyTo(to);
        from = from.Slice(count);
        _payloadLeft -= count;
        return _dropsPayload ? 0 : count;
    }

    private bool TryBeginFrame(ref ReadOnlySequence<byte> from)
    {
        var start = from.Slice(0, Math.Min(from.Length, Http2Frame.Size + 1));
        if (start.Length < Http2Frame.Size)
            return false;
        start.CopyTo(_buffer);
        var frame = Http2Frame.Read(_buffer);
        if (frame.IsPaddedData && start.Length == Http2Frame.Size)
            return false;

        from = from.Slice(Http2Frame.Size);
        _payloadLeft = frame.Length;
        _dropsPayload = IsDropped(frame);
        _hasBegun = true;
        if (_dropsPayload)
            return true;
        if (frame.StreamId != 0)
            windows.OnReceived(frame, padding: frame.IsPaddedData ? Math.Min(frame.Length, 1 + _buffer[Http2Frame.Size]) : 0);
        FollowHeaders(frame).Write(_buffer);
        _own = _buffer.AsMemory(0, Http2Frame.Size);
        return true;
    }

    // Where such a frame is an error, the client gets it, and says what is wrong.
    private bool IsDropped(Http2Frame frame)
    {
        if (!_hasBegun || _isInHeaders)
            return false;
        return frame.IsSettingsAck ? windows.TryTakeAck() : frame.IsExtension; // 2, 3
    }

    private Http2Frame FollowHeaders(Http2Frame frame)
    {
        if (frame.Type == Http2FrameType.Headers)
            _isInHead = !frame.EndsStream;
        _isInHeaders = frame.HasHeaders && !frame.EndsHeaders;
        if (!frame.EndsHeaders || !_isInHead)
            return frame;
        _streamToName = frame.StreamId;
        return frame with { Flags = (byte)(frame.Flags & ~Http2Frame.EndHeaders) };
    }

    private void AddField() // 1
    {
        new Http2Frame(BudgetedConnections.FieldLength, Http2FrameType.Continuation, Http2Frame.EndHeaders, _streamToName).Write(_buffer);
        BudgetedConnections.WriteField(_buffer.AsSpan(Http2Frame.Size), number, _streamToName);
        _own = _buffer;
        _streamToName = 0;
    }
}
