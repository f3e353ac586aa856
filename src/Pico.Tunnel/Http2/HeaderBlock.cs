using System.Buffers;
using System.Globalization;

namespace Pico.Tunnel.Http2;

/// <summary>
/// Reads and rewrites the head of a request as .NET's client encodes it: without padding, Huffman coding or a dynamic table (RFC 7541 6.1, 6.2.2).
/// </summary>
internal static class HeaderBlock
{
    private const byte Separator = (byte)BudgetedConnections.ValueSeparator;

    /// <summary>The flag of a field that is only an index, and of a byte that a number goes on behind.</summary>
    private const int HighBit = 0x80;

    private const int FourBits = 0x0F;
    private const int SevenBits = 0x7F;

    /// <summary>The start of a literal whose name is entry 28 of the static table.</summary>
    private static ReadOnlySpan<byte> ContentLengthName => [FourBits, 28 - FourBits];

    /// <summary>Returns the block of a HEADERS frame and its CONTINUATION frames.</summary>
    public static ReadOnlySpan<byte> Join(ReadOnlySpan<byte> frames)
    {
        if (Http2Frame.Read(frames).EndsHeaders)
            return frames[Http2Frame.Size..];
        var block = new ArrayBufferWriter<byte>(frames.Length);
        while (!frames.IsEmpty)
            block.Write(Take(ref frames, Http2Frame.Size + Http2Frame.Read(frames).Length)[Http2Frame.Size..]);
        return block.WrittenSpan;
    }

    /// <summary>Finds whether a field has several values, and the length of the body. That is 0 if the head does not state it.</summary>
    public static (bool HasRepeatedField, long ContentLength) Inspect(ReadOnlySpan<byte> block)
    {
        var hasRepeatedField = false;
        var contentLength = 0L;
        while (!block.IsEmpty)
        {
            var value = TakeField(ref block, out var name);
            hasRepeatedField |= value.Contains(Separator);
            if (name.SequenceEqual(ContentLengthName) && long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var length))
                contentLength = length;
        }

        return (hasRepeatedField, contentLength);
    }

    /// <summary>Returns the block with one field for each value.</summary>
    public static ReadOnlySpan<byte> SplitValues(ReadOnlySpan<byte> block)
    {
        var output = new ArrayBufferWriter<byte>(2 * block.Length);
        while (!block.IsEmpty)
        {
            var values = TakeField(ref block, out var name);
            foreach (var value in values.Split(Separator))
            {
                output.Write(name);
                if (name[0] < HighBit)
                    WriteString(output, values[value]);
            }
        }

        return output.WrittenSpan;
    }

    /// <summary>Returns the frames that carry <paramref name="block"/>, for the stream of <paramref name="first"/>.</summary>
    public static ReadOnlySpan<byte> ToFrames(Http2Frame first, ReadOnlySpan<byte> block)
    {
        var output = new ArrayBufferWriter<byte>(block.Length + Http2Frame.Size);
        var frame = first with { Flags = (byte)(first.Flags & ~Http2Frame.EndHeaders) };
        while (!block.IsEmpty)
        {
            var part = Take(ref block, Math.Min(block.Length, Http2Frame.MaxLength));
            var flags = block.IsEmpty ? frame.Flags | Http2Frame.EndHeaders : frame.Flags;
            (frame with { Length = part.Length, Flags = (byte)flags }).Write(output.GetSpan(Http2Frame.Size));
            output.Advance(Http2Frame.Size);
            output.Write(part);
            frame = frame with { Type = Http2FrameType.Continuation, Flags = 0 };
        }

        return output.WrittenSpan;
    }

    /// <summary>Returns the next field's value, which is empty for an index. <paramref name="name"/> is all that stands before the value's length.</summary>
    private static ReadOnlySpan<byte> TakeField(scoped ref ReadOnlySpan<byte> block, out ReadOnlySpan<byte> name)
    {
        var field = block;
        var isIndex = block[0] >= HighBit;
        if (TakeNumber(ref block, isIndex ? SevenBits : FourBits) == 0)
            TakeString(ref block);
        name = field[..^block.Length];
        return isIndex ? default : TakeString(ref block);
    }

    private static ReadOnlySpan<byte> TakeString(scoped ref ReadOnlySpan<byte> bytes)
    {
        var length = TakeNumber(ref bytes, SevenBits);
        return Take(ref bytes, length);
    }

    // RFC 7541 5.1
    private static int TakeNumber(scoped ref ReadOnlySpan<byte> bytes, int prefix)
    {
        var number = Take(ref bytes, 1)[0] & prefix;
        var goesOn = number == prefix;
        for (var shift = 0; goesOn; shift += 7)
        {
            var next = Take(ref bytes, 1)[0];
            number += (next & SevenBits) << shift;
            goesOn = next >= HighBit;
        }

        return number;
    }

    private static void WriteString(ArrayBufferWriter<byte> output, ReadOnlySpan<byte> value)
    {
        output.Write([(byte)Math.Min(value.Length, SevenBits)]);
        var rest = value.Length - SevenBits;
        for (; rest >= HighBit; rest >>= 7)
            output.Write([(byte)((rest & SevenBits) | HighBit)]);
        if (rest >= 0)
            output.Write([(byte)rest]);
        output.Write(value);
    }

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> bytes, int count)
    {
        var taken = bytes[..count];
        bytes = bytes[count..];
        return taken;
    }
}
