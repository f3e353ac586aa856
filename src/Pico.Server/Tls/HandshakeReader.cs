using System.Buffers;
using System.IO.Pipelines;
using Pico.Tunnel;
using Pico.Tunnel.Tls;

namespace Pico.Server.Tls;

/// <summary>
/// The input under Kestrel's TLS, which keeps the dear steps of a handshake off the socket's thread. Afterwards it only passes calls on.
/// At a port that checks clients' certificates, it does for a pipe what <see cref="HandshakeStream"/> does.
/// </summary>
internal sealed class HandshakeReader(PipeReader input) : PipeReader
{
    // RFC 8446, appendix B.
    private const byte ChangeCipherSpec = 20;
    private const byte Handshake = 22;
    private const byte ClientHello = 1;
    private const int ChangeCipherSpecSize = 6;
    private const int HeaderSize = 5;

    private Func<CancellationToken, ValueTask>? _waitForTurn;

    /// <summary>Set once no certificate is to be checked any more.</summary>
    public bool IsOver { get; set; }

    /// <summary>
    /// Says that the first hello is read. If TLS asks for another key, as it does Pico's own programs, its dear work follows a second hello.
    /// That is then given to it whole, after <paramref name="waitForTurn"/>.
    /// </summary>
    public void HoldSecondHello(Func<CancellationToken, ValueTask> waitForTurn) => _waitForTurn = waitForTurn;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var reading = _waitForTurn is { } waitForTurn ? ReadSecondFlightAsync(waitForTurn, cancellationToken) : input.ReadAsync(cancellationToken);
        return IsOver ? reading : EndOnPoolAsync(reading);
    }

    public override bool TryRead(out ReadResult result) => input.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => input.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => input.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => input.Complete(exception);

    /// <summary>True if <paramref name="bytes"/> begin with the whole record of a hello, false if with something else, and null if more must come.</summary>
    internal static bool? IsHello(in ReadOnlySequence<byte> bytes)
    {
        var reader = new SequenceReader<byte>(bytes);
        // Clients send this for the sake of old firewalls, and always something after it.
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

    private async ValueTask<ReadResult> ReadSecondFlightAsync(Func<CancellationToken, ValueTask> waitForTurn, CancellationToken cancellationToken)
    {
        _waitForTurn = null;
        var result = await input.ReadAsync(cancellationToken);
        while (IsHello(result.Buffer) is null && !result.IsCompleted && !result.IsCanceled)
        {
            input.AdvanceTo(result.Buffer.Start, result.Buffer.End);
            result = await input.ReadAsync(cancellationToken);
        }

        try
        {
            if (IsHello(result.Buffer) is true)
                await waitForTurn(cancellationToken);
            return result;
        }
        catch
        {
            input.AdvanceTo(result.Buffer.Start); // nobody else would end this read
            throw;
        }
    }
}
