using System.Runtime.CompilerServices;
using Pico.Server.Observing;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>A response's body that is as long as its head says, or fails. .NET's client leaves that check to others (RFC 9113 8.1.1).</summary>
internal sealed class MeasuredStream(Stream inner, long? length, ExchangeClock clock, RequestWatch? watch) : DelegatingStream(inner)
{
    private long _read;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        clock.WaitsForReader = false;
        var read = await Inner.ReadAsync(buffer, cancellationToken);
        clock.WaitsForReader = read > 0; // until the next read
        if (buffer.IsEmpty) // waits for bytes, takes none
            return read;
        clock.Touch();
        watch?.AddOut(read);
        _read += read;
        var isCutShort = read == 0 && _read < length;
        if (isCutShort || _read > length)
        {
            throw new HttpIOException(
                HttpRequestError.InvalidResponse,
                $"The response's Content-Length is {length}, but {(isCutShort ? "only " : "at least ")}{_read} bytes were received.");
        }

        return read;
    }
}
