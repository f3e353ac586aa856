using System.Buffers;
using System.Text;

namespace Pico.Server.Proxy.Wire;

/// <summary>Writes the lines of an HTTP/1.1 message that do not pass as they came.</summary>
internal static class LineWriter
{
    /// <summary>Writes <c>name: value</c>, unchecked; nothing if <paramref name="value"/> is null.</summary>
    public static void WriteField(this IBufferWriter<byte> output, ReadOnlySpan<byte> name, string? value)
    {
        if (value is null)
            return;
        output.Write(name);
        output.Write(": "u8);
        Encoding.Latin1.GetBytes(value, output);
        output.EndLine();
    }

    /// <summary>Writes a trailer, unless it could pass for framing or routing, or could split its section: HTTP/2 carries such values.</summary>
    public static void WriteTrailer(this IBufferWriter<byte> output, string name, string value)
    {
        var bytes = Encoding.Latin1.GetBytes(name);
        if (TrailerSection.Passes(KnownHeaders.Identify(bytes)) && HttpChars.IsField(bytes, Encoding.Latin1.GetBytes(value)))
            output.WriteField(bytes, value);
    }

    /// <summary>Writes the line that begins a chunk with <paramref name="length"/> bytes of data.</summary>
    public static void WriteChunkSize(this IBufferWriter<byte> output, long length)
    {
        length.TryFormat(output.GetSpan(16), out var written, "x");
        output.Advance(written);
        output.EndLine();
    }

    /// <summary>Ends a line.</summary>
    public static void EndLine(this IBufferWriter<byte> output) => output.Write("\r\n"u8);
}
