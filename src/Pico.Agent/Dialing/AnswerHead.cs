using System.Text;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>The head of an HTTP/1 response to one of the agent's own requests.</summary>
/// <param name="Status">The three digits of the status; empty if it is no HTTP.</param>
/// <param name="Lines">The head's lines, the status line first.</param>
internal readonly record struct AnswerHead(string Status, string[] Lines)
{
    private const int MaxLength = 16 * 1024;

    /// <summary>False if the peer has sent something else, such as another protocol's greeting.</summary>
    public bool IsHttp => Status.Length > 0;

    /// <summary>
    /// The final head at the start of <paramref name="bytes"/>, which ends at <paramref name="end"/>; null if it is not complete.
    /// It skips interim responses other than 101 (RFC 9110, section 15.2), and takes lines that end without CR (RFC 9112, section 2.2).
    /// </summary>
    public static AnswerHead? Find(ReadOnlySpan<byte> bytes, out int end)
    {
        var start = 0;
        for (end = 1; end <= bytes.Length; end++)
        {
            var head = bytes[start..end];
            var isForeignLine = head is [.., (byte)'\n'] && head.TrimStart("\r\n"u8) is [_, ..] text && !text.StartsWith("HTTP/1."u8);
            if (!isForeignLine && !EndsHead(head))
                continue;
            var answer = Parse(Encoding.ASCII.GetString(head));
            if (answer.Status is not ['1', ..] or "101")
                return answer;
            start = end;
        }

        return null;
    }

    /// <summary>
    /// Reads byte by byte, so that nothing of what follows the head is taken from the stream. Throws <see cref="TunnelException"/>, whose message names
    /// <paramref name="who"/>, when what comes is no head of HTTP/1.
    /// </summary>
    public static async Task<AnswerHead> ReadAsync(Stream stream, string who, CancellationToken cancellationToken)
    {
        var head = new byte[MaxLength];
        for (var length = 0; length < head.Length;)
        {
            if (await stream.ReadAsync(head.AsMemory(length, 1), cancellationToken) == 0)
            {
                var when = length == 0 || EndsHead(head.AsSpan(0, length)) ? "without responding" : "in the middle of its response";
                throw DialRefusalException.Create(TunnelError.TransportLost, length == 0 ? DialCause.NoAnswer : null, $"{who} closed the connection {when}");
            }

            if (EndsHead(head.AsSpan(0, ++length)) && Find(head.AsSpan(0, length), out _) is { } answer)
                return answer.IsHttp ? answer : throw new TunnelException(TunnelError.ProtocolError, $"{who} does not speak HTTP");
        }

        throw new TunnelException(TunnelError.ProtocolError, $"the response headers from {who} exceed {MaxLength} bytes");
    }

    /// <summary>The problem document that follows the head, to be searched: the marks of chunks stay in it. Empty if the body is none.</summary>
    public async Task<string> ReadProblemAsync(Stream stream, CancellationToken cancellationToken)
    {
        if (Header("content-type")?.Contains("json", StringComparison.Ordinal) != true || Header("content-length") == "0")
            return "";
        var (body, length) = (new byte[MaxLength], 0);
        while (length < body.Length && !body.AsSpan(0, length).Contains((byte)'}') && await stream.ReadAsync(body.AsMemory(length), cancellationToken) is > 0 and var count)
            length += count;
        return Encoding.UTF8.GetString(body, 0, length);
    }

    /// <summary>The first value of a header; null if there is none.</summary>
    public string? Header(string name) => Headers(name).FirstOrDefault();

    /// <summary>The values of all lines of a header.</summary>
    public IEnumerable<string> Headers(string name) => Lines.Skip(1)
        .Where(line => line.Length > name.Length && line[name.Length] == ':' && line.StartsWith(name, StringComparison.OrdinalIgnoreCase))
        .Select(line => line[(name.Length + 1)..].Trim());

    private static bool EndsHead(ReadOnlySpan<byte> bytes) => bytes.EndsWith("\n\n"u8) || bytes.EndsWith("\n\r\n"u8);

    private static AnswerHead Parse(string head)
    {
        var lines = head.Split(["\r\n", "\n"], StringSplitOptions.RemoveEmptyEntries);
        var parts = lines.Length == 0 ? [] : lines[0].Split(' ', 3);
        var isHttp = parts is [var version, { Length: 3 }, ..] && version.StartsWith("HTTP/1.", StringComparison.Ordinal);
        return new AnswerHead(isHttp ? parts[1] : "", lines);
    }
}
