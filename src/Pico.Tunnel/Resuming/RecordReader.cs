using System.Runtime.CompilerServices;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Resuming;

/// <summary>
/// Extracts a tunnel's byte stream from the records of its connections. It skips bytes that an earlier connection delivered, and throws at a gap.
/// So no byte is repeated or lost silently.
/// </summary>
internal struct RecordReader
{
    private HeaderBytes _header;
    private int _headerLength;
    private int _remaining; // unread bytes of the current record
    private int _repeated;  // how many of the remaining bytes are duplicates
    private bool _asks;

    /// <summary>How many of the tunnel's bytes have come.</summary>
    public long Received { get; private set; }

    /// <summary>The low 32 bits of what the peer last said it has received.</summary>
    public uint Acknowledged { get; private set; }

    /// <summary>True if the last record is whole, and asks to be acknowledged at once.</summary>
    public readonly bool IsAnswerDue => _asks && _remaining == 0;

    /// <summary>True once the peer has ended the tunnel.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>
    /// Parses <paramref name="bytes"/> up to the end of one record. The first <paramref name="skip"/> bytes are header or duplicates,
    /// and the next <paramref name="payload"/> bytes are new data. Throws <see cref="TunnelException"/> at a gap.
    /// </summary>
    public void Read(ReadOnlySpan<byte> bytes, out int skip, out int payload)
    {
        (skip, payload) = (0, 0);
        if (_remaining == 0)
        {
            _asks = false;
            skip = Math.Min(bytes.Length, RecordHeader.Size - _headerLength);
            bytes[..skip].CopyTo(_header[_headerLength..]);
            _headerLength += skip;
            if (_headerLength < RecordHeader.Size)
                return;
            _headerLength = 0;
            Begin(RecordHeader.Read(_header));
        }

        var count = Math.Min(_remaining, bytes.Length - skip);
        var repeated = Math.Min(_repeated, count);
        _remaining -= count;
        _repeated -= repeated;
        (skip, payload) = (skip + repeated, count - repeated);
        Received += payload;
    }

    /// <summary>Discards any partial record, because a new connection starts with a header.</summary>
    public void Restart() => (_headerLength, _remaining, _repeated, _asks) = (0, 0, 0, false);

    private void Begin(RecordHeader header)
    {
        var position = RecordHeader.Widen(header.Position, Received);
        if (position > Received)
            throw new TunnelException(TunnelError.ProtocolError, $"the peer resumed at byte {position}, but only {Received} were received");
        (_remaining, _repeated) = (header.Length, (int)Math.Min(Received - position, header.Length));
        _asks = (header.Flags & RecordHeader.Acknowledge) != 0;
        HasEnded |= (header.Flags & RecordHeader.End) != 0;
        Acknowledged = header.Received;
    }

    [InlineArray(RecordHeader.Size)]
    private struct HeaderBytes
    {
        private byte _first;
    }
}
