using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Pico.Server.Limits;
using Pico.Server.Limits.Memory;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Transports;

namespace Pico.Server.Proxy.Connections;

/// <summary>Adapts a stream from <c>forward</c> to a connection, so that the node can read HTTP from it. It is in its own feature collection.</summary>
internal sealed class StreamConnection : DefaultConnectionContext, IMemoryPoolFeature
{
    /// <summary>Limits the wait for the client's close after the node's. A client's connection pool may not react until its next request.</summary>
    private static readonly TimeSpan TimeToClose = TimeSpan.FromSeconds(5);

    private readonly TunnelStream _stream;
    private readonly PipedStream _pipes;
    private long _received;

    /// <summary>A connection on <paramref name="stream"/>. The caller keeps <paramref name="closed"/> until <see cref="RunAsync"/> has ended.</summary>
    public StreamConnection(TunnelStream stream, CancellationTokenSource closed)
    {
        _stream = stream;
        Transport = _pipes = new PipedStream(stream, MemoryPool, closed, static e => new ConnectionResetException(e.Message, e), ProxyLimits.ReadAhead)
        {
            LimitPiece = TransportMemory.LimitPiece,
        };
        ConnectionClosed = closed.Token;
        Features.Set(this);
        Features.Set<IMemoryPoolFeature>(this);
    }

    /// <inheritdoc/>
    public MemoryPool<byte> MemoryPool => TransportMemory.Pool;

    /// <summary>True once the stream was reset, or its tunnel is lost.</summary>
    public bool IsBroken => _stream.Error != StreamError.None;

    /// <summary>The bytes that the client has sent, and those that it was sent.</summary>
    public (long In, long Out) Bytes => (Volatile.Read(ref _received), _stream.Written);

    /// <summary>What has arrived on the stream, also if the pipe has no room for it.</summary>
    public TcpArrivals Arrivals
    {
        get
        {
            var hasEnded = _stream.IsInputClosed; // first, so that the count includes all that came before the end
            return new(_stream.CountReceived(), hasEnded);
        }
    }

    /// <summary>Relays bytes until <paramref name="serving"/> ends, then waits up to <paramref name="patience"/> for the rest to be sent.</summary>
    public async Task RunAsync(Task serving, TimeSpan patience, TimeProvider time)
    {
        var moving = _pipes.RunAsync(bytes => Interlocked.Add(ref _received, bytes), static _ => { });
        await serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _pipes.CompleteAsync();
        await _pipes.Sending.WaitAsync(patience, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await moving.WaitAsync(TimeToClose, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stream.Abort(StreamError.ServiceReset); // with this error, forward still delivers what it has got
        await moving;
        await serving;
    }

    /// <summary>Resets the stream of a client that speaks the wrong protocol. Its forwarder logs <paramref name="reason"/>.</summary>
    public void Reset(string reason) => _stream.AbortWith(StreamError.ProtocolError, reason);

    /// <inheritdoc/>
    public override void Abort(ConnectionAbortedException? abortReason)
    {
        // Kestrel passes no reason when it merely reacts to the client's close.
        if (abortReason is not null)
            _stream.Abort(StreamError.ServiceReset);
        _pipes.StopSending();
    }
}
