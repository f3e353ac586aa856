using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using Pico.Server.Node;
using Pico.Server.Tls;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.NetworkPaths;

namespace Pico.Server.Tunnels.Http;

/// <summary>
/// An agent's connection. Its pipes read only when asked, and write straight to the socket. Kestrel's own transport costs every byte of a tunnel a copy,
/// and holds a queue in which small messages wait behind bulk data. The price: the end of a client shows only at the next read.
/// Plain TCP clients of an endpoint's port have one too.
/// </summary>
internal sealed class DirectConnection : ConnectionContext, IDuplexPipe, IConnectionSocketFeature
{
    private static long _lastId;

    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "An abort may come after the end, and there is no timer in it.")]
    private readonly CancellationTokenSource _closed = new();

    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "It does not own the socket, and holds nothing else.")]
    private readonly HttpStream _stream;

    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "It holds nothing.")]
    private readonly PipeBlocks _blocks = new();

    // Both are null once a tunnel has taken the socket itself.
    private PipeReader? _input;
    private PipeWriter? _output;
    private volatile bool _hasReadFailed;
    private bool _isTunnel;

    /// <summary>Takes ownership of an accepted socket.</summary>
    public DirectConnection(Socket socket)
    {
        (Socket, LocalEndPoint, RemoteEndPoint) = (socket, socket.LocalEndPoint, socket.RemoteEndPoint);
        _stream = new HttpStream(this);
        _input = PipeReader.Create(_stream, new StreamPipeReaderOptions(_blocks, leaveOpen: true, useZeroByteReads: true));
        _output = PipeWriter.Create(_stream, new StreamPipeWriterOptions(_blocks, leaveOpen: true));
        Transport = this;
        ConnectionClosed = _closed.Token;
        Features.Set(this);
        Features.Set<IConnectionSocketFeature>(this);
    }

    /// <inheritdoc/>
    public Socket Socket { get; }

    /// <inheritdoc/>
    public PipeReader Input => _input ?? throw Bypassed();

    /// <inheritdoc/>
    public PipeWriter Output => _output ?? throw Bypassed();

    /// <inheritdoc/>
    public override IDuplexPipe Transport { get; set; }

    /// <inheritdoc/>
    public override string ConnectionId { get; set; } = "direct-" + Interlocked.Increment(ref _lastId).ToString(CultureInfo.InvariantCulture);

    /// <inheritdoc/>
    public override IFeatureCollection Features { get; } = new FeatureCollection();

    /// <inheritdoc/>
    public override IDictionary<object, object?> Items { get => field ??= new ConnectionItems(); set; }

    /// <summary>
    /// The bytes of an agent's connection once HTTP has ended, and the socket under them. The pipes stay in the way only if they hold bytes that came
    /// with the request.
    /// </summary>
    /// <param name="top">The connection as HTTP had it: above TLS, if there is any.</param>
    public (Stream Stream, NetworkPathStream Line) BypassPipes(ConnectionContext top)
    {
        _isTunnel = true;
        _blocks.Pool = BlockPool.Large;
        if (top.Features.Get<ISslStreamFeature>() is not null || PipeStream.HasReadAhead(top.Transport))
            return (PipeStream.Of(top), _stream);
        try
        {
            var line = new NetworkPathStream(Socket, ownsSocket: false);
            (_input, _output) = (null, null);
            return (line, line);
        }
        catch (IOException)
        {
            return (new PipeStream(top.Transport), _stream); // the connection has failed, and the first read says so
        }
    }

    /// <inheritdoc/>
    public override void Abort(ConnectionAbortedException abortReason)
    {
        Socket.Close(timeout: 0); // a reset, as Kestrel's transport sends
        _ = _closed.CancelAsync();
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        try
        {
            // With unread bytes a close alone is a reset, which may cost the client its answer.
            Socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // It has ended already.
        }

        Socket.Dispose();
        // The pipe may still have the block of its last read. A tunnel's TLS reads ahead, so there only a failure proves that no read uses it any more.
        if ((!_isTunnel || _hasReadFailed) && _input is not null)
            await _input.CompleteAsync();
        await _closed.CancelAsync();
        await base.DisposeAsync();
    }

    private static InvalidOperationException Bypassed() => new("The connection is a tunnel, and no longer has pipes.");

    /// <summary>A tunnel's TLS reads and writes a whole batch at once. A stranger who never ends his request must not hold that much.</summary>
    private sealed class PipeBlocks : MemoryPool<byte>
    {
        public BlockPool Pool { get; set; } = BlockPool.Medium;

        public override int MaxBufferSize => Pool.MaxBufferSize;

        public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Pool.Rent(minBufferSize);

        protected override void Dispose(bool disposing)
        {
        }
    }

    /// <summary>Reports failures as Kestrel expects of a transport. It would log any other exception as a fault of the server.</summary>
    private sealed class HttpStream(DirectConnection connection) : ConnectionPath(connection, connection.Socket)
    {
        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            try
            {
                return await base.ReadAsync(buffer, cancellationToken);
            }
            catch (IOException exception)
            {
                connection._hasReadFailed = true;
                throw new ConnectionResetException(exception.Message, exception);
            }
        }
    }
}
