using System.Buffers;
using Pico.Server.Proxy.Wire;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// A response's content in chunks, each read one, with the response's trailers at the end (RFC 9112 7.1). Kestrel makes chunks itself, but has no place for trailers in HTTP/1.1.
/// </summary>
internal sealed class ChunkedStream(Stream content, HttpResponseMessage response) : DelegatingStream(content)
{
    /// <summary>Four digits and the end of their line; leading zeros are allowed.</summary>
    private const int SizeLine = 6;

    private const int LineEnd = 2;
    private const int MaxChunk = 0xffff;

    private ReadOnlyMemory<byte>? _end;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_end is not null)
            return TakeEnd(buffer);
        if (buffer.IsEmpty)
            return await Inner.ReadAsync(buffer, cancellationToken);

        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(buffer.Length, SizeLine + LineEnd, nameof(buffer));
        var read = await Inner.ReadAsync(buffer.Slice(SizeLine, Math.Min(MaxChunk, buffer.Length - SizeLine - LineEnd)), cancellationToken);
        if (read == 0)
        {
            _end = LastChunk();
            return TakeEnd(buffer);
        }

        var chunk = buffer.Span;
        read.TryFormat(chunk, out _, "x4");
        "\r\n"u8.CopyTo(chunk[(SizeLine - LineEnd)..]);
        "\r\n"u8.CopyTo(chunk[(SizeLine + read)..]);
        return SizeLine + read + LineEnd;
    }

    private int TakeEnd(Memory<byte> buffer)
    {
        var end = _end.GetValueOrDefault();
        var length = Math.Min(buffer.Length, end.Length);
        end[..length].CopyTo(buffer);
        _end = end[length..];
        return length;
    }

    private ReadOnlyMemory<byte> LastChunk()
    {
        var output = new ArrayBufferWriter<byte>(64);
        output.Write("0\r\n"u8);
        foreach (var (name, values) in response.TrailingHeaders.NonValidated)
        {
            foreach (var value in values)
                output.WriteTrailer(name, value);
        }

        output.EndLine();
        return output.WrittenMemory;
    }
}
