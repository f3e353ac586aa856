namespace Pico.Agent.Serving;

/// <summary>
/// Turns <c>:scheme: http</c> into <c>https</c> in the requests of one HTTP/2 connection. A node speaks HTTP/2 without TLS and the agent adds TLS,
/// but services such as Kestrel refuse a scheme that does not fit their transport. Each value is one byte of HPACK's static table (RFC 7541, appendix A),
/// so no length changes. A node begins each request with <c>:method</c> and then <c>:scheme</c>; any other header block stays as it is.
/// </summary>
internal sealed class Http2Scheme
{
    private const int PrefaceLength = 24;
    private const int FrameHeadLength = 9;
    private const byte HeadersFrame = 0x01;
    private const byte PaddedOrPriority = 0x28;
    private const byte MethodLiteral = 0x02, MethodGet = 0x82, MethodPost = 0x83, SchemeHttp = 0x86, SchemeHttps = 0x87;
    private const byte LongestShortLength = 0x7E;

    private readonly byte[] _head = new byte[FrameHeadLength];
    private int _headLength;
    private int _skip = PrefaceLength; // bytes to skip before the next inspected byte
    private int _blockLeft;            // header block bytes left after the skip; 0 if a frame header follows
    private bool _expectsLength;

    /// <summary>Rewrites the next bytes from the node in place. The input may be split anywhere.</summary>
    public void Rewrite(Span<byte> bytes)
    {
        while (bytes.Length > _skip)
        {
            ref var next = ref bytes[_skip];
            bytes = bytes[(_skip + 1)..];
            _skip = 0;
            if (_blockLeft > 0)
                ReadBlock(ref next);
            else
                ReadHead(next);
        }

        _skip -= bytes.Length;
    }

    // RFC 9113, section 4.1: length (3 bytes), type, flags, stream (4 bytes).
    private void ReadHead(byte next)
    {
        _head[_headLength++] = next;
        if (_headLength < FrameHeadLength)
            return;
        (_headLength, _expectsLength) = (0, false);
        var length = (_head[0] << 16) | (_head[1] << 8) | _head[2];
        var beginsWithFields = _head[3] == HeadersFrame && (_head[4] & PaddedOrPriority) == 0;
        (_blockLeft, _skip) = beginsWithFields ? (length, 0) : (0, length);
    }

    private void ReadBlock(ref byte next)
    {
        _blockLeft--;
        if (_expectsLength)
        {
            _expectsLength = false;
            Skip(next <= LongestShortLength ? next : _blockLeft);
        }
        else if (next == MethodLiteral)
        {
            _expectsLength = true;
        }
        else if (next is not (MethodGet or MethodPost))
        {
            if (next == SchemeHttp)
                next = SchemeHttps;
            Skip(_blockLeft);
        }
    }

    private void Skip(int count)
    {
        _skip = Math.Min(count, _blockLeft);
        _blockLeft -= _skip;
    }
}
