using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Pico.Server.Upstreams.Tunnels.Http;

/// <summary>
/// An agent's connection without TLS. Its pipes read only when HTTP asks, so the tunnel can use the socket itself after the upgrade. Kestrel's own
/// transport keeps reading into its pipes, which costs every byte of a tunnel a copy. The price: the end of a client shows only at the next read.
/// Plain TCP clients of an endpoint's port have one too.
/// </summary>
internal sealed class DirectConnection : ConnectionContext, IDuplexPipe, IConnectionSocketFeature
{
    private static readonly StreamPipeReaderOptions Reading = new(leaveOpen: true, useZeroByteReads: true);
    private static readonly StreamPipeWriterOptions Writing = new(leaveOpen: true);
    private static long _lastId;

    [SuppressMessage("Reliability", "CA2213:Disposable fields should be disposed", Justification = "An abort may come after the end, and there is no timer in it.")]
    private readonly CancellationTokenSource _closed = new();

    /// <summary>Takes ownership of an accepted socket.</summary>
    public DirectConnection(Socket socket)
    {
        (Socket, LocalEndPoint, RemoteEndPoint) = (socket, socket.LocalEndPoint, socket.RemoteEndPoint);
        var stream = new HttpStream(this);
        (Input, Output) = (PipeReader.Create(stream, Reading), PipeWriter.Create(stream, Writing));
        Transport = this;
        ConnectionClosed = _closed.Token;
        Features.Set(this);
        Features.Set<IConnectionSocketFeature>(this);
    }

    /// <inheritdoc/>
    public Socket Socket { get; }

    /// <inheritdoc/>
    public PipeReader Input { get; }

    /// <inheritdoc/>
    public PipeWriter Output { get; }

    /// <inheritdoc/>
    public override IDuplexPipe Transport { get; set; }

    /// <inheritdoc/>
    public override string ConnectionId { get; set; } = "direct-" + Interlocked.Increment(ref _lastId).ToString(CultureInfo.InvariantCulture);

    /// <inheritdoc/>
    public override IFeatureCollection Features { get; } = new FeatureCollection();

    /// <inheritdoc/>
    public override IDictionary<object, object?> Items { get => field ??= new ConnectionItems(); set; }

    /// <summary>The socket as a stream, once HTTP has ended. Null if the pipes must stay: they hold bytes that came with the request, or the connection has failed.</summary>
    public Stream? TryBypassPipes()
    {
        if (Input.TryRead(out var ahead))
        {
            var isEmpty = ahead.Buffer.IsEmpty;
            Input.AdvanceTo(ahead.Buffer.Start);
            if (!isEmpty)
                return null;
        }

        try
        {
            return new NetworkStream(Socket);
        }
        catch (IOException)
        {
            return null;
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
        await _closed.CancelAsync();
        await base.DisposeAsync();
    }

    /// <summary>Reports failures as Kestrel expects of a transport. It would log any other exception as a fault of the server.</summary>
    private sealed class HttpStream(DirectConnection connection) : NetworkStream(connection.Socket)
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            try
            {
                return await base.ReadAsync(buffer, cancellationToken);
            }
            catch (IOException exception)
            {
                throw new ConnectionResetException(exception.Message, exception);
            }
        }

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            try
            {
                await base.WriteAsync(buffer, cancellationToken);
            }
            catch (IOException)
            {
                connection.Abort(); // the next read fails
            }
        }

        // Only a pipe that is completed with unsent bytes writes synchronously. That must not block the thread which serves all sockets.
        public override void Write(ReadOnlySpan<byte> buffer) => connection.Abort();
    }
}
