using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Pico.Tunnel;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Tls;

namespace Pico.Server.Tls;

/// <summary>
/// The input under Kestrel's TLS, which keeps expensive handshake steps off the socket thread.
/// If the port checks client certificates, handshake reads complete on the thread pool, as in <see cref="HandshakeStream"/>.
/// </summary>
internal sealed class HandshakeReader(PipeReader input) : DelegatingPipeReader(input)
{
    // RFC 8446, appendix B.
    private const byte ChangeCipherSpec = 20;
    private const byte Handshake = 22;
    private const byte ClientHello = 1;
    private const int ChangeCipherSpecSize = 6;
    private const int HeaderSize = 5;

    private Func<CancellationToken, ValueTask>? _waitForTurn;

    /// <summary>True once no client certificate remains to be checked.</summary>
    public bool IsOver { get; set; }

    /// <summary>Makes later reads set <see cref="HasReadEof"/>. Only relayed connections need that.</summary>
    public bool TracksEof { get; set; }

    /// <summary>True once TLS has read the transport's EOF, which it does not do after close_notify.</summary>
    public bool HasReadEof { get; private set; }

    /// <summary>
    /// Call this after the first ClientHello. If TLS requests another key share, as it does from Pico's own programs, the expensive work follows a second
    /// ClientHello. That message is held until it is complete and <paramref name="waitForTurn"/> has finished.
    /// </summary>
    public void HoldSecondHello(Func<CancellationToken, ValueTask> waitForTurn) => _waitForTurn = waitForTurn;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var reading = _waitForTurn is { } waitForTurn ? ReadSecondFlightAsync(waitForTurn, cancellationToken) : Inner.ReadAsync(cancellationToken);
        if (TracksEof)
            return TrackEofAsync(reading);
        return IsOver ? reading : EndOnPoolAsync(reading);
    }

    /// <summary>
    /// True if <paramref name="bytes"/> begin with a whole ClientHello record, false if with something else, and null if more bytes are needed.
    /// </summary>
    internal static bool? IsHello(in ReadOnlySequence<byte> bytes)
    {
        var reader = new SequenceReader<byte>(bytes);
        // Skip the ChangeCipherSpec that clients send for old firewalls. Another TLS record always follows it.
        if (reader.IsNext(ChangeCipherSpec))
            reader.Advance(Math.Min(ChangeCipherSpecSize, reader.Remaining));
        if (!reader.End && !reader.IsNext(Handshake))
            return false;
        Span<byte> start = stackalloc byte[HeaderSize + 1];
        if (!reader.TryCopyTo(start))
            return null;
        var length = (start[HeaderSize - 2] << 8) | start[HeaderSize - 1];
        if (start[HeaderSize] != ClientHello || length > RecordWriter.FullRecord)
            return false;
        return reader.Remaining >= HeaderSize + length ? true : null;
    }

    private static async ValueTask<ReadResult> EndOnPoolAsync(ValueTask<ReadResult> reading)
    {
        var result = await reading;
        await PoolThread.Enter();
        return result;
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> TrackEofAsync(ValueTask<ReadResult> reading)
    {
        var result = await reading;
        HasReadEof = result.IsCompleted && result.Buffer.IsEmpty;
        return result;
    }

    private async ValueTask<ReadResult> ReadSecondFlightAsync(Func<CancellationToken, ValueTask> waitForTurn, CancellationToken cancellationToken)
    {
        _waitForTurn = null;
        var result = await Inner.ReadAsync(cancellationToken);
        while (IsHello(result.Buffer) is null && !result.IsCompleted && !result.IsCanceled)
        {
            Inner.AdvanceTo(result.Buffer.Start, result.Buffer.End);
            result = await Inner.ReadAsync(cancellationToken);
        }

        try
        {
            if (IsHello(result.Buffer) is true)
                await waitForTurn(cancellationToken);
            return result;
        }
        catch
        {
            Inner.AdvanceTo(result.Buffer.Start); // nobody else would end this read
            throw;
        }
    }
}
