using System.Buffers;
using System.Text;

namespace Pico.Server.Proxy.Wire;

/// <summary>Says for the log where a response was malformed, with the line that was bad: escaped, and cut where it is long.</summary>
internal static class ResponseFault
{
    /// <summary>The most that is shown of a line, in bytes.</summary>
    public const int MaxShown = 100;

    /// <summary>In a head that could not be parsed into <paramref name="fields"/>.</summary>
    public static string InHead(ReadOnlySpan<byte> head, HeaderList fields) => $"in the response headers, at {Quote(head[fields.FaultAt..])}";

    /// <summary>In bytes that begin no head.</summary>
    public static string AtStart(in ReadOnlySequence<byte> bytes) => $"at the start of a response, with {Quote(First(bytes))}";

    /// <summary>In a head without end.</summary>
    public static string InLargeHead(int maxSize) => $"in the response headers, which exceed {maxSize} bytes (proxy.max-response-head-size)";

    /// <summary>In a chunked body. <paramref name="rest"/> is what follows its good part.</summary>
    public static string InChunks(in ReadOnlySequence<byte> rest, bool inTrailers)
    {
        if (!inTrailers)
            return $"in the response chunks, at {Quote(First(rest).TrimStart("\r\n"u8))}"; // what ends the chunk before is good

        if (new HeadScanner(MessageKind.Response).Scan(rest, ChunkedScanner.MaxTrailers, out _) == HeadStatus.TooLarge)
            return $"in the response trailers, which exceed Pico's limit of {ChunkedScanner.MaxTrailers} bytes";

        ReadOnlySpan<byte> section = rest.Slice(0, Math.Min(rest.Length, ChunkedScanner.MaxTrailers)).ToArray();
        var fields = new HeaderList();
        return TrailerSection.TryParse(ref section, fields) ? "in the response trailers" : $"in the response trailers, at {Quote(section[fields.FaultAt..])}";
    }

    private static ReadOnlySpan<byte> First(in ReadOnlySequence<byte> bytes) => bytes.Slice(0, Math.Min(bytes.Length, MaxShown + 3)).ToArray();

    private static string Quote(ReadOnlySpan<byte> bytes)
    {
        var end = bytes.IndexOf((byte)'\n');
        var line = end < 0 ? bytes : bytes[..end].TrimEnd((byte)'\r');
        var text = new StringBuilder("\"");
        foreach (var b in line[..Math.Min(line.Length, MaxShown)])
        {
            if (b is >= 0x20 and < 0x7f and not ((byte)'"' or (byte)'\\'))
                text.Append((char)b);
            else
                text.Append($"\\x{b:x2}");
        }

        return text.Append(line.Length > MaxShown ? "…\"" : "\"").ToString();
    }
}
