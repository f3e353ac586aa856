using Pico.Tunnel.Splicing;

namespace Pico.Tunnel.Streams;

/// <summary>
/// The tunnel's end of a relayed connection: one <see cref="TunnelStream"/>, or a <see cref="Sessions.Session"/> that goes on over several.
/// After a break, its reads and writes throw <see cref="StreamException"/>.
/// </summary>
public interface IByteStream : ISpliceEnd, IAsyncDisposable
{
    /// <summary>The tunnel that carries this connection, or carried it last.</summary>
    TunnelConnection Tunnel { get; }

    /// <inheritdoc cref="TunnelStream.PeerReason"/>
    string? PeerReason { get; }

    /// <inheritdoc cref="TunnelStream.Traffic"/>
    StreamTraffic? Traffic { get; set; }
}
