using System.Buffers;
using System.IO.Pipelines;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel.Splicing;

/// <summary>
/// One of the two byte connections that <see cref="StreamSplice"/> joins: a socket, a stream or a session. One reader and one writer may use it at once.
/// </summary>
public interface ISpliceEnd
{
    /// <summary>The maximum bytes per write.</summary>
    int MaxWrite => TunnelStream.FullPiece;

    /// <summary>Why this end failed, if known without a read or write; otherwise <see cref="StreamError.None"/>.</summary>
    StreamError Error => StreamError.None;

    /// <summary>True if a write has failed, and only a read can show whether the peer closed gracefully or failed.</summary>
    bool HasStoppedTaking => false;

    /// <summary>The watch of this end's socket; null if it has none.</summary>
    SocketWatch? Watch => null;

    /// <summary>Gives the peer's next bytes, or its half-close. <see cref="Advance"/> has to follow. Throws when the connection broke.</summary>
    ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default);

    /// <summary>Consumes <paramref name="taken"/>, which must be a prefix of the last read.</summary>
    void Advance(in ReadOnlySequence<byte> taken);

    /// <summary>Called after a read has given the half-close. Returns the cause if the connection broke instead, and only a write noticed.</summary>
    /// <remarks>The pump calls it once, before it writes that read's bytes. So an end may act on the result itself only if its last read has none.</remarks>
    ValueTask<Exception?> FindBreakAsync() => default;

    /// <summary>Sends all of <paramref name="data"/>, at the pace at which the peer takes it. Throws when the connection broke.</summary>
    ValueTask WriteAsync(ReadOnlySequence<byte> data);

    /// <summary>Half-closes, so that the peer reads EOF after all written data.</summary>
    void CompleteOutput();

    /// <summary>Aborts both directions, so that the peer sees no orderly close. Thread-safe and idempotent.</summary>
    void Abort(StreamError error);

    /// <summary>Marks this end's reader as paused by back-pressure, until the result is disposed of.</summary>
    SocketWatch.ReaderWait BeginWait() => Watch?.BeginWait() ?? default;

    /// <summary>Completes when <paramref name="writing"/> does, or earlier if this end detects that its peer has stopped reading for too long.</summary>
    Task WhenTakenAsync(Task writing) => writing;

    /// <summary>Registers <paramref name="callback"/> for this end's failure, if it can detect one; see <see cref="TunnelStream.OnBroken"/>.</summary>
    void OnBroken(Action<object?> callback, object? state)
    {
        // By default, a failure shows only at the next read or write.
    }
}
