namespace Pico.Tunnel.Http2;

/// <summary>
/// Queues the frames of .NET's client for a service, and reports them to the flow control. For one writer. It makes four changes:
/// (1) WINDOW_UPDATE is dropped, because the flow control sends its own.
/// (2) So is PING, by which the client would size its windows. It sends no other until that is answered. Tomcat counts each as abuse.
/// (3) The values of a repeated field, which the client would join, get a field each.
/// (4) A small body ends its stream itself, where the client adds an empty frame. Tomcat counts a small frame as abuse, unless it is the last.
/// </summary>
/// <param name="output">What the service is sent.</param>
/// <param name="windows">The flow control.</param>
internal sealed class RequestFrames(FrameOutput output, CallWindows windows)
{
    /// <summary>Tomcat's <c>overheadDataThreshold</c>.</summary>
    private const int SmallBody = 1024;

    private readonly Dictionary<int, int> _bytesLeft = []; // of each small body, until the client has ended its stream

    /// <summary>Queues whole frames, and whole blocks of headers.</summary>
    public void Queue(ReadOnlySpan<byte> frames)
    {
        while (!frames.IsEmpty)
        {
            var frame = Http2Frame.Read(frames);
            var length = frame.HasHeaders ? MeasureHeaders(frames) : Http2Frame.Size + frame.Length;
            Queue(frame, frames[..length]);
            frames = frames[length..];
        }
    }

    // A block of headers is queued in one piece, because no other frame may come between its parts (RFC 9113 4.3).
    private static int MeasureHeaders(ReadOnlySpan<byte> frames)
    {
        var length = 0;
        Http2Frame frame;
        do
        {
            frame = Http2Frame.Read(frames[length..]);
            length += Http2Frame.Size + frame.Length;
        }
        while (!frame.EndsHeaders);
        return length;
    }

    private void Queue(Http2Frame frame, ReadOnlySpan<byte> bytes)
    {
        switch (frame)
        {
            case { Type: Http2FrameType.WindowUpdate } or { AsksForPingAck: true }: // 1, 2
                break;
            case { Type: Http2FrameType.Headers }:
                QueueHead(frame, bytes);
                break;
            case { Type: Http2FrameType.Data } when _bytesLeft.TryGetValue(frame.StreamId, out var left):
                QueueSmallBody(frame, bytes[Http2Frame.Size..], left);
                break;
            case { Type: Http2FrameType.Reset }:
                _bytesLeft.Remove(frame.StreamId);
                windows.OnCancel(frame.StreamId);
                output.Queue(bytes);
                break;
            default:
                output.Queue(bytes);
                break;
        }
    }

    private void QueueHead(Http2Frame first, ReadOnlySpan<byte> frames)
    {
        windows.OnHeaders(first.StreamId);
        var block = HeaderBlock.Join(frames);
        var (hasRepeatedField, contentLength) = HeaderBlock.Inspect(block);
        if (!first.EndsStream && contentLength is > 0 and < SmallBody)
            _bytesLeft[first.StreamId] = (int)contentLength;
        output.Queue(hasRepeatedField ? HeaderBlock.ToFrames(first, HeaderBlock.SplitValues(block)) : frames); // 3
    }

    private void QueueSmallBody(Http2Frame frame, ReadOnlySpan<byte> payload, int left) // 4
    {
        if (frame.EndsStream)
            _bytesLeft.Remove(frame.StreamId);
        else
            _bytesLeft[frame.StreamId] = left - payload.Length;
        if (left == 0)
            return;

        Span<byte> copy = stackalloc byte[Http2Frame.Size + SmallBody];
        (payload.Length == left ? frame with { Flags = Http2Frame.EndStreamOrAck } : frame).Write(copy);
        payload.CopyTo(copy[Http2Frame.Size..]);
        output.Queue(copy[..(Http2Frame.Size + payload.Length)]);
    }
}
