using System.Buffers;
using System.IO.Pipelines;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Streams;

/// <summary>
/// The tunnel's side of a relayed connection: one <see cref="TunnelStream"/>, or a <see cref="Sessions.Session"/> that goes on over several.
/// One reader and one writer may use it at once. Each member means what that of <see cref="TunnelStream"/> does.
/// </summary>
public interface IByteStream : IAsyncDisposable
{
    /// <summary>The tunnel that it passes, or has passed last.</summary>
    TunnelConnection Tunnel { get; }

    /// <inheritdoc cref="TunnelStream.Error"/>
    StreamError Error { get; }

    /// <inheritdoc cref="TunnelStream.PeerReason"/>
    string? PeerReason { get; }

    /// <inheritdoc cref="TunnelStream.Traffic"/>
    StreamTraffic? Traffic { get; set; }

    /// <summary>Gives the peer's next bytes, or its end. <see cref="Advance"/> has to follow. Throws <see cref="StreamException"/> after a break.</summary>
    ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default);

    /// <summary>The reader has taken <paramref name="taken"/>, which is the beginning of its last read.</summary>
    void Advance(in ReadOnlySequence<byte> taken);

    /// <inheritdoc cref="TunnelStream.WriteAsync(ReadOnlySequence{byte}, CancellationToken)"/>
    ValueTask WriteAsync(ReadOnlyMemory<byte> data);

    /// <inheritdoc cref="TunnelStream.CompleteOutput"/>
    void CompleteOutput();

    /// <inheritdoc cref="TunnelStream.Abort"/>
    void Abort(StreamError error);

    /// <inheritdoc cref="TunnelStream.OnBroken"/>
    void OnBroken(Action<object?> callback, object? state);
}
