using System.Net;
using Pico.Agent.Endpoints;
using Pico.Agent.Sockets;
using Pico.Core.Addresses;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Agent.Serving;

/// <summary>Resets one stream when its <see cref="Lease"/> ends. A proxy's stream passes to the next lease instead, if that allows its destination.</summary>
internal sealed class StreamLease : IDisposable
{
    private readonly Lock _lock = new();
    private IByteStream _stream; // guarded by _lock, as are the next four fields
    private Lease _lease;
    private CancellationTokenRegistration _registration;
    private (Destination Destination, IPAddress Address)? _connected;
    private bool _isDisposed;
    private volatile bool _hasEnded;
    private volatile ServiceConnection? _service;

    /// <summary>Follows <paramref name="lease"/>. If that has ended already, the stream is left alone, so that it can be refused with the reason.</summary>
    public StreamLease(TunnelStream stream, Lease lease)
    {
        (_stream, _lease) = (stream, lease);
        _hasEnded = lease.Ended.IsCancellationRequested;
        if (!_hasEnded)
            Follow(lease);
    }

    /// <summary>True if the stream has lost its permission.</summary>
    public bool HasEnded => _hasEnded;

    /// <summary>
    /// Called when the stream becomes the first leg of <paramref name="session"/>. The lease's end then aborts the whole session, even between legs.
    /// </summary>
    public void Hold(IByteStream session)
    {
        lock (_lock)
            _stream = session;
    }

    /// <summary>Records the stream's connection, which outlives a client's reset while that client's last bytes are delivered.</summary>
    public void Hold(ServiceConnection? service) => _service = service;

    /// <summary>Records the destination that a proxy stream connected to. Until then, any narrowing of the allow list ends the stream.</summary>
    public void NoteConnected(Destination destination, EndPoint? address)
    {
        lock (_lock)
            _connected = address is IPEndPoint remote ? (destination, remote.Address) : null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            _registration.Unregister();
        }
    }

    private void Follow(Lease lease)
    {
        lock (_lock)
        {
            _lease = lease;
            var registration = lease.Ended.UnsafeRegister(static state => ((StreamLease)state!).OnEnded(), this);
            // An ended lease runs the callback synchronously, which may already have moved the stream to a later lease.
            if (_lease == lease)
                _registration = registration;
        }
    }

    private void OnEnded()
    {
        lock (_lock)
        {
            if (_isDisposed)
                return;
            if (_lease.Successor is { Allow: { } list } successor && _connected is var (destination, address) && list.Allows(destination, address))
            {
                Follow(successor);
                return;
            }

            _hasEnded = true;
        }

        _stream.Abort(StreamError.ServiceReset);
        if (_stream is { Error: StreamError.ServiceReset, PeerReason: not null })
            _service?.Abort(); // the client's reset came first
    }
}
