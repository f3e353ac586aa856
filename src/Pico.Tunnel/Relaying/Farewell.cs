using System.Buffers;
using System.Buffers.Binary;

namespace Pico.Tunnel.Relaying;

/// <summary>
/// Detects a harmless reset after an orderly close. With TLS, client and service each send a closing alert, and close without reading the other's.
/// The kernel that has the unread alert then sends a reset, often in the place of its FIN. So that alert counts as a close, like a FIN.
/// A reset in the middle of an upload or an answer is a failure, also after a close.
/// Each direction reports from its own thread, without a lock. A lost update only changes the logged reason.
/// </summary>
public sealed class Farewell
{
    /// <summary>Enough for a protocol's last message and a TLS alert.</summary>
    private const int MaxBytes = 256;

    // RFC 8446, section 5. TLS 1.3 sends an alert as application data: two bytes, the true type, and a tag of 16 bytes.
    private const int RecordHeader = 5;
    private const byte AlertRecord = 21;
    private const byte DataRecord = 23;
    private const byte MajorVersion = 3;
    private const int HiddenAlertLength = 19;

    private long _fromClient;  // bytes in the client's last uninterrupted burst
    private long _fromService; // bytes from the service since the client's last burst
    private bool _hasServiceSpoken;
    private volatile bool _hasClientClosed;
    private volatile bool _hasServiceClosed;

    /// <summary>True if a reset would now be harmless: one side closed cleanly, the service has sent data, and each side's last burst was short.</summary>
    public bool IsSaid => (_hasClientClosed || _hasServiceClosed) && _hasServiceSpoken && AreTurnsShort;

    private bool AreTurnsShort => _fromClient <= MaxBytes && _fromService <= MaxBytes;

    /// <summary>True if <paramref name="piece"/> is a few whole TLS records, of which the last is an alert. Only their plain headers are read.</summary>
    public static bool EndsWithAlert(in ReadOnlySequence<byte> piece) =>
        piece.Length <= MaxBytes && (piece.IsSingleSegment ? EndsWithAlert(piece.FirstSpan) : CopyEndsWithAlert(piece));

    /// <summary>The client has sent <paramref name="bytes"/>, and has closed with them if <paramref name="isEnd"/>.</summary>
    public void RecordClient(long bytes, bool isEnd)
    {
        if (bytes > 0 && _fromService > 0)
            (_fromClient, _fromService) = (0, 0);
        _fromClient += bytes;
        if (bytes > 0 || isEnd)
            _hasClientClosed = isEnd;
    }

    /// <summary>The service has sent <paramref name="bytes"/>, and has closed with them if <paramref name="isEnd"/>.</summary>
    public void RecordService(long bytes, bool isEnd = false)
    {
        _fromService += bytes;
        _hasServiceSpoken |= bytes > 0;
        // A close after a long answer does not count, since the client may still be reading that answer.
        if (bytes > 0 || isEnd)
            _hasServiceClosed = isEnd && AreTurnsShort;
    }

    private static bool CopyEndsWithAlert(in ReadOnlySequence<byte> piece)
    {
        Span<byte> joined = stackalloc byte[MaxBytes];
        piece.CopyTo(joined);
        return EndsWithAlert(joined[..(int)piece.Length]);
    }

    private static bool EndsWithAlert(ReadOnlySpan<byte> records)
    {
        while (records is [(AlertRecord or DataRecord) and var type, MajorVersion, _, _, _, .. var rest])
        {
            var length = BinaryPrimitives.ReadUInt16BigEndian(records[(RecordHeader - sizeof(ushort))..]);
            if (length >= rest.Length)
                return length == rest.Length && (type == AlertRecord || length == HiddenAlertLength);
            records = rest[length..];
        }

        return false;
    }
}
