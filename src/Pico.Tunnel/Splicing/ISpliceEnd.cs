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
    /// <summary>The most that one write may have.</summary>
    int MaxWrite => TunnelStream.FullPiece;

    /// <summary>Why it broke, if it can tell without being read or written; else <see cref="StreamError.None"/>.</summary>
    StreamError Error => StreamError.None;

    /// <summary>True if a write has failed, and only its reader can tell whether the peer has ended in order or has broken.</summary>
    bool HasStoppedTaking => false;

    /// <summary>The watch of this end's socket; null if it has none.</summary>
    SocketWatch? Watch => null;

    /// <summary>Gives the peer's next bytes, or its half-close. <see cref="Advance"/> has to follow. Throws when the connection broke.</summary>
    ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default);

    /// <summary>The reader has taken <paramref name="taken"/>, which is the beginning of its last read.</summary>
    void Advance(in ReadOnlySequence<byte> taken);

    /// <summary>Sends all of <paramref name="data"/>, at the pace at which the peer takes it. Throws when the connection broke.</summary>
    ValueTask WriteAsync(ReadOnlySequence<byte> data);

    /// <summary>Half-closes: the peer comes to its end after all that was written.</summary>
    void CompleteOutput();

    /// <summary>Ends both directions, so that the peer cannot take it for an orderly end. From any thread, repeatedly.</summary>
    void Abort(StreamError error);

    /// <summary>Says that nobody reads it until the result is disposed of, because the other end does not take its bytes.</summary>
    SocketWatch.ReaderWait BeginWait() => Watch?.BeginWait() ?? default;

    /// <summary>Completes when <paramref name="writing"/> has ended, or earlier when the peer has taken nothing for too long, if this end can tell.</summary>
    Task WhenTakenAsync(Task writing) => writing;

    /// <summary>Has <paramref name="callback"/> called when this end breaks, if it can tell; see <see cref="TunnelStream.OnBroken"/>.</summary>
    void OnBroken(Action<object?> callback, object? state)
    {
        // An end that cannot tell is found broken when it is next read or written.
    }
}
