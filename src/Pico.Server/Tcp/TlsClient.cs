using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;
using Pico.Tunnel.Tls;
using Pico.Tunnel.Transports;

namespace Pico.Server.Tcp;

/// <summary>A client's connection whose TLS ends at this node, as an end of a splice. A half-close is TLS's close_notify.</summary>
internal sealed class TlsClient(SocketClient socket, SslStream tls) : SpliceEnd
{
    /// <summary>Completes when close_notify has been written, if it is to be.</summary>
    public Task Closing { get; private set; } = Task.CompletedTask;

    /// <inheritdoc/>
    public override PipeReader Input => socket.Input;

    /// <inheritdoc/>
    public override async ValueTask WriteAsync(ReadOnlySequence<byte> data)
    {
        // The transport below TLS discards what is written to a connection that has ended.
        if (socket.IsClosed)
            throw new IOException("The client has closed the connection.");
        foreach (var segment in data)
            await tls.WriteAsync(segment);
        await tls.FlushAsync(); // full records wait for it
    }

    /// <inheritdoc/>
    public override void CompleteOutput() => Closing = CloseAsync();

    /// <inheritdoc/>
    public override Task WhenTakenAsync(Task writing) => socket.WhenTakenAsync(writing);

    /// <inheritdoc/>
    public override void Abort(StreamError error) => socket.Abort(error);

    /// <inheritdoc/>
    public override SocketWatch? Watch => socket.Watch;

    /// <inheritdoc/>
    public override StreamError Error => socket.Error;

    /// <inheritdoc/>
    public override void OnBroken(Action<object?> callback, object? state) => socket.OnBroken(callback, state);

    private async Task CloseAsync()
    {
        await tls.HalfCloseAsync();
        await socket.Relayed.FinishAfterSendsAsync();
    }
}
