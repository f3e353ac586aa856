using System.Buffers;

namespace Pico.Server.Proxy.Wire;

/// <summary>
/// The head of a response: its status line and how its body ends; the fields are in a <see cref="HeaderList"/> and, like
/// <see cref="Reason"/>, are positions in the head's bytes. Nothing is trusted: what RFC 9112 does not allow is malformed, unless it has only one meaning.
/// </summary>
internal readonly struct ResponseHead
{
    private const int StatusLineStart = 12; // "HTTP/1.1 200"
    private readonly int _reasonLength;

    private readonly bool _isChunked;
    private readonly bool _mayHaveMore;

    private ResponseHead(int status, int reasonLength, bool isHttp10, ConnectionOptions connection, BodyFraming framing, bool isChunked, bool mayHaveMore)
    {
        _isChunked = isChunked;
        _mayHaveMore = mayHaveMore;
        Status = status;
        _reasonLength = reasonLength;
        IsHttp10 = isHttp10;
        Connection = connection;
        Framing = framing;
    }

    /// <summary>The status code, 100 to 999.</summary>
    public int Status { get; }

    /// <summary>True for an HTTP/1.0 response.</summary>
    public bool IsHttp10 { get; }

    /// <summary>The options in the Connection headers.</summary>
    public ConnectionOptions Connection { get; }

    /// <summary>How the body ends.</summary>
    public BodyFraming Framing { get; }

    /// <summary>True if the client may get Content-Length: not where RFC 9110 8.6 forbids it, nor beside Transfer-Encoding, which counts more (RFC 9112 6.3).</summary>
    public bool PassesLength => Status is >= 200 and not 204 && !_isChunked;

    /// <summary>True for 1xx other than 101: another response follows (RFC 9110 15.2).</summary>
    public bool IsInterim => Status is < 200 and not 101;

    /// <summary>True if the connection lives on after the body's end (RFC 9112 9.3).</summary>
    public bool KeepsAlive => Framing.Kind != BodyKind.UntilClose
        && !_mayHaveMore
        && (Connection & ConnectionOptions.Close) == 0
        && (!IsHttp10 || (Connection & ConnectionOptions.KeepAlive) != 0);

    /// <summary>The reason phrase; may be empty.</summary>
    public ReadOnlySpan<byte> Reason(ReadOnlySpan<byte> head) => _reasonLength == 0 ? default : head.Slice(StatusLineStart + 1, _reasonLength);

    /// <summary>False if <paramref name="bytes"/> begin something else, however it goes on: its end need not be waited for.</summary>
    public static bool MayBegin(in ReadOnlySequence<byte> bytes)
    {
        var start = "HTTP/1."u8;
        Span<byte> found = stackalloc byte[start.Length];
        found = found[..(int)Math.Min(found.Length, bytes.Length)];
        bytes.Slice(0, found.Length).CopyTo(found);
        return start.StartsWith(found);
    }

    /// <summary>
    /// Parses <paramref name="head"/>, a complete head that <see cref="HeadScanner"/> found. If it is odd and has only one meaning, it becomes the plain form of
    /// itself (<see cref="HeadNormalizer"/>), to which <paramref name="fields"/> belong then. <paramref name="toHead"/>: the request's method was HEAD.
    /// </summary>
    public static HeadStatus Parse(ref ReadOnlySpan<byte> head, HeaderList fields, bool toHead, out ResponseHead response)
    {
        var status = ParsePlain(head, fields, toHead, out response);
        if (status != HeadStatus.Malformed)
            return status;
        head = HeadNormalizer.Normalize(head, hasStatusLine: true);
        return ParsePlain(head, fields, toHead, out response);
    }

    private static HeadStatus ParsePlain(ReadOnlySpan<byte> head, HeaderList fields, bool toHead, out ResponseHead response)
    {
        response = default;
        var lineLength = head.IndexOf((byte)'\n') - 1;
        if (lineLength < StatusLineStart || head[lineLength] != '\r' || !head.StartsWith("HTTP/1."u8) || head[7] is not ((byte)'0' or (byte)'1') || head[8] != ' ')
            return fields.Refuse(0);

        uint hundreds = head[9] - (uint)'0', tens = head[10] - (uint)'0', ones = head[11] - (uint)'0';
        if (hundreds is 0 or > 9 || tens > 9 || ones > 9)
            return fields.Refuse(0);

        // The space after the status is required even without a reason, but left out by enough services to be let pass.
        var reason = head[StatusLineStart..lineLength];
        if (!reason.IsEmpty && (reason[0] != ' ' || reason.ContainsAny(HttpChars.NotInValue)))
            return fields.Refuse(0);

        var status = fields.Parse(head, lineLength + 2);
        if (status != HeadStatus.Complete)
            return status;

        if (!Wire.Framing.TryReadForResponse(head, fields.Fields, out var length, out var chunked, out var faultAt))
            return fields.Refuse(faultAt);

        var code = (int)(hundreds * 100 + tens * 10 + ones);
        var isHttp10 = head[7] == '0';
        var framing = Wire.Framing.ForResponse(code, toHead, length, chunked);
        // Extra bytes would be read as the next response. A service that declares a body where none is allowed (RFC 9110 8.6, RFC 9112 6.1) might
        // send it. Chunks together with a length, or in HTTP/1.0, make the body's end unreliable (RFC 9112 6.1).
        var mayHaveMore = chunked ? length >= 0 || isHttp10 || code == 204 : code == 204 && length > 0;
        response = new ResponseHead(code, Math.Max(0, reason.Length - 1), isHttp10, HopByHop.MarkNamed(head, fields), framing, chunked, mayHaveMore);
        return HeadStatus.Complete;
    }
}
