using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;

namespace Pico.Agent.Net;

/// <summary>
/// Reads Linux's tables of TCP sockets row by row (docs.kernel.org/networking/proc_net_tcp.html).
/// .NET would load a table whole, which in a busy pod takes more memory than a small sidecar has.
/// </summary>
/// <param name="folder">The folder with the files <c>tcp</c> and <c>tcp6</c>.</param>
internal sealed class TcpTable(string folder)
{
    private const int Established = 0x01;
    private const int CloseWait = 0x08;
    private const int Listen = 0x0A;

    // A row of tcp6 has 177 characters.
    private const int MaxRow = 256;

    /// <summary>The tables of this process's network namespace.</summary>
    public static TcpTable OfProcess { get; } = new("/proc/net");

    /// <summary>The local addresses of the listeners. They come first in each table, so the rest is not read.</summary>
    public IEnumerable<IPEndPoint> ReadListeners() => Read(withConnections: false);

    /// <summary>The local addresses of the listeners, and of the connections that their owner has not closed.</summary>
    public IEnumerable<IPEndPoint> ReadOpenSockets() => Read(withConnections: true);

    private IEnumerable<IPEndPoint> Read(bool withConnections)
    {
        // A kernel without IPv6 has no second table.
        var (first, second) = (Path.Combine(folder, "tcp"), Path.Combine(folder, "tcp6"));
        var sockets = ReadFile(first, withConnections);
        return File.Exists(second) ? sockets.Concat(ReadFile(second, withConnections)) : sockets;
    }

    private static IEnumerable<IPEndPoint> ReadFile(string path, bool withConnections)
    {
        using var reader = new StreamReader(path);
        var row = new char[MaxRow];
        ReadRow(reader, row); // the headings
        while (ReadRow(reader, row) is > 0 and var length)
        {
            var (local, state) = Parse(row.AsSpan(0, length));
            if (state != Listen && !withConnections)
                yield break;
            if (state is Listen or Established or CloseWait)
                yield return ParseAddress(row.AsSpan(local));
        }
    }

    private static int ReadRow(StreamReader reader, Span<char> row)
    {
        var length = 0;
        while (reader.Read() is not (-1 or '\n') and var next)
        {
            if (length < row.Length)
                row[length++] = (char)next;
        }

        return length;
    }

    // Such as "   0: 0100007F:1F90 00000000:0000 0A …": the row's number, the local address, the remote address and the state.
    private static (Range Local, int State) Parse(ReadOnlySpan<char> row)
    {
        Span<Range> fields = stackalloc Range[5];
        if (row.Split(fields, ' ', StringSplitOptions.RemoveEmptyEntries) < fields.Length)
            throw new IOException("The TCP table has an unknown format.");
        return (fields[1], (int)ParseHex(row[fields[3]]));
    }

    // The kernel prints an address as 32-bit words in the machine's byte order.
    private static IPEndPoint ParseAddress(ReadOnlySpan<char> text)
    {
        const int WordLength = 8;
        var colon = text.IndexOf(':');
        Span<uint> words = stackalloc uint[colon == WordLength ? 1 : 4];
        for (var i = 0; i < words.Length; i++)
            words[i] = ParseHex(text.Slice(i * WordLength, WordLength));
        return new(new IPAddress(MemoryMarshal.AsBytes(words)), (int)ParseHex(text[(colon + 1)..]));
    }

    private static uint ParseHex(ReadOnlySpan<char> text) => uint.Parse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
}
