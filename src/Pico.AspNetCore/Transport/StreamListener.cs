using System.Buffers;
using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Pico.Agent.Serving;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.AspNetCore.Transport;

/// <summary>Kestrel's listener for one endpoint. The agent queues streams, and Kestrel accepts them as connections.</summary>
internal sealed class StreamListener : IConnectionListener, IInProcessService
{
    // The tunnels' stream limit bounds this queue.
    private readonly Channel<StreamConnection> _waiting = Channel.CreateUnbounded<StreamConnection>(new UnboundedChannelOptions { SingleReader = true });
    private readonly IPicoFeature _feature;
    private readonly MemoryPool<byte> _pool;

    /// <summary>A listener whose requests have <paramref name="feature"/>.</summary>
    public StreamListener(IPicoFeature feature, MemoryPool<byte> pool)
    {
        (_feature, _pool) = (feature, pool);
        EndPoint = new Address(this);
    }

    /// <inheritdoc/>
    public EndPoint EndPoint { get; }

    /// <inheritdoc/>
    public async Task ServeAsync(TunnelStream stream, ForwardingStatistics statistics)
    {
        using var closed = new CancellationTokenSource();
        var connection = new StreamConnection(stream, _pool, closed) { LocalEndPoint = EndPoint };
        connection.Features.Set(_feature);
        if (_waiting.Writer.TryWrite(connection))
            await connection.RunAsync(statistics);
        else
            stream.Abort(StreamError.ServiceReset);
    }

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (await _waiting.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
        {
            if (_waiting.Reader.TryRead(out var connection))
                return connection;
        }

        return null;
    }

    /// <inheritdoc/>
    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        _waiting.Writer.TryComplete();
        return ValueTask.CompletedTask;
    }

    /// <summary>Kestrel's transport. It returns the listener that an <see cref="EndPoint"/> belongs to.</summary>
    internal sealed class Factory : IConnectionListenerFactory
    {
        /// <inheritdoc/>
        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) => new(((Address)endpoint).Listener);
    }

    private sealed class Address(StreamListener listener) : EndPoint
    {
        public StreamListener Listener => listener;

        public override string ToString() => $"pico/{listener._feature.EndpointId}";
    }
}
