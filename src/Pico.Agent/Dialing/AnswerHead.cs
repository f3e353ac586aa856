using System.Text;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>The head of a response to a request that turns the connection into something else.</summary>
/// <param name="Status">The three digits of the status.</param>
/// <param name="Lines">The head's lines, the status line first.</param>
internal readonly record struct AnswerHead(string Status, string[] Lines)
{
    private const int MaxLength = 16 * 1024;

    /// <summary>
    /// Reads byte by byte, so that nothing of what follows the head is taken from the stream. Throws <see cref="TunnelException"/>, whose message names
    /// <paramref name="who"/>, when what comes is no head of HTTP/1.
    /// It skips interim answers other than 101 (RFC 9110, section 15.2), and takes lines that end without CR (RFC 9112, section 2.2).
    /// </summary>
    public static async Task<AnswerHead> ReadAsync(Stream stream, string who, CancellationToken cancellationToken)
    {
        var head = new byte[MaxLength];
        for (var (start, length) = (0, 0); length < head.Length;)
        {
            if (await stream.ReadAsync(head.AsMemory(length, 1), cancellationToken) == 0)
            {
                var when = length == start ? "without responding" : "in the middle of its response";
                throw DialRefusalException.Create(TunnelError.TransportLost, length == 0 ? DialCause.NoAnswer : null, $"{who} closed the connection {when}");
            }

            length++;
            if (head.AsSpan(start, length - start) is not ([.., (byte)'\n', (byte)'\n'] or [.., (byte)'\n', (byte)'\r', (byte)'\n']))
                continue;
            var answer = Parse(Encoding.ASCII.GetString(head, start, length - start), who);
            if (answer.Status[0] != '1' || answer.Status == "101")
                return answer;
            start = length;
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

    private static AnswerHead Parse(string head, string who)
    {
        var lines = head.Split(["\r\n", "\n"], StringSplitOptions.RemoveEmptyEntries);
        var parts = lines.Length == 0 ? [] : lines[0].Split(' ', 3);
        return parts.Length >= 2 && parts[0].StartsWith("HTTP/1.", StringComparison.Ordinal) && parts[1].Length == 3
            ? new AnswerHead(parts[1], lines)
            : throw new TunnelException(TunnelError.ProtocolError, $"{who} does not speak HTTP");
    }
}
