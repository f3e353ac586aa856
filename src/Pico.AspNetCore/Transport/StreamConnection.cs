using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Pico.Agent.Forwarding;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.AspNetCore.Transport;

/// <summary>
/// A stream as a connection of Kestrel. It ends as a socket does.
/// <code>
///   stream ──▶ (1) copy ──▶ input pipe ──▶ Kestrel, on the thread pool
///   stream ◀── (2) write from the pipe's buffers ◀── output pipe ◀── Kestrel
/// </code>
/// (3) The node's end or reset closes the connection, which cancels <c>RequestAborted</c>.
/// (4) Kestrel's end becomes a half-close after the last byte, and its abort becomes a reset.
/// </summary>
/// <remarks>
/// Kestrel cannot read the stream's own buffers. A stream gives window only for consumed bytes, and a parser may look at a whole body before it consumes any.
/// </remarks>
internal sealed class StreamConnection : ConnectionContext, IDuplexPipe, IConnectionItemsFeature
{
    private readonly TunnelStream _stream;
    private readonly CancellationTokenSource _closed;
    private readonly Pipe _input;
    private readonly Pipe _output;
    private IDictionary<object, object?>? _items;

    /// <summary>A connection on <paramref name="stream"/>. The caller keeps <paramref name="closed"/> until <see cref="RunAsync"/> has ended.</summary>
    public StreamConnection(TunnelStream stream, StreamPipes pipes, CancellationTokenSource closed)
    {
        (_stream, _closed) = (stream, closed);
        (_input, _output) = (new Pipe(pipes.Input), new Pipe(pipes.Output));
        Transport = this;
        ConnectionClosed = closed.Token;
        Features.Set<IMemoryPoolFeature>(pipes);
        // Negotiate keeps a login in the items. That is safe only if the node gives such a client a stream of its own, as all do that know policies.
        if (stream.Tunnel.Remote.KnowsPolicies)
            Features.Set<IConnectionItemsFeature>(this);
    }

    /// <inheritdoc/>
    public override string ConnectionId { get; set; } = Random.Shared.GetHexString(16);

    /// <inheritdoc/>
    public override IFeatureCollection Features { get; } = new FeatureCollection();

    /// <inheritdoc/>
    public override IDictionary<object, object?> Items
    {
        get => _items ??= new ConnectionItems();
        set => _items = value;
    }

    /// <inheritdoc/>
    public override IDuplexPipe Transport { get; set; }

    /// <inheritdoc/>
    PipeReader IDuplexPipe.Input => _input.Reader;

    /// <inheritdoc/>
    PipeWriter IDuplexPipe.Output => _output.Writer;

    /// <summary>
    /// Moves bytes until the stream breaks, or until Kestrel has written its last one and the node has ended too. It also returns if the node sends more
    /// after Kestrel's end. A silent node is waited for, as the agent does: a reset could take the last bytes from a slow client.
    /// </summary>
    public async Task RunAsync(ForwardingStatistics statistics)
    {
        // While the application does not read, the receiving loop waits for the pipe and would not see a reset.
        _stream.OnBroken(static input => ((Pipe)input!).Writer.CancelPendingFlush(), _input);
        await Task.WhenAll(ReceiveAsync(statistics), SendAsync(statistics));
    }

    /// <inheritdoc/>
    public override void Abort(ConnectionAbortedException? abortReason)
    {
        // Kestrel gives no reason when it only answers the node's end.
        if (abortReason is not null)
            _stream.Abort(StreamError.ServiceReset); // (4)
        _output.Reader.CancelPendingRead();
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await _input.Reader.CompleteAsync();
        await _output.Writer.CompleteAsync();
        await base.DisposeAsync();
    }

    private async Task ReceiveAsync(ForwardingStatistics statistics)
    {
        Exception? failure = null;
        try
        {
            for (var isOver = false; !isOver;)
            {
                var read = await _stream.Input.ReadAsync();
                var taken = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, StreamPipes.Capacity));
                isOver = read.IsCompleted && taken.Length == read.Buffer.Length;
                foreach (var segment in taken)
                    _input.Writer.Write(segment.Span); // (1)
                statistics.CountToService(taken.Length);
                _stream.Input.AdvanceTo(taken.End);

                var flushed = await _input.Writer.FlushAsync();
                if (flushed.IsCanceled)
                    throw new StreamException(_stream.Error, "the stream broke");
                isOver |= flushed.IsCompleted;
            }
        }
        catch (Exception e)
        {
            failure = new ConnectionResetException(e.Message, e);
        }

        // This order lets Kestrel know that the client is gone before a read fails, so it logs no error. The callbacks run on the thread pool.
        await _closed.CancelAsync(); // (3)
        await _input.Writer.CompleteAsync(failure);
    }

    private async Task SendAsync(ForwardingStatistics statistics)
    {
        try
        {
            ReadResult read;
            do
            {
                read = await _output.Reader.ReadAsync();
                await _stream.WriteAsync(read.Buffer); // (2)
                statistics.CountFromService(read.Buffer.Length);
                _output.Reader.AdvanceTo(read.Buffer.End);
            }
            while (!read.IsCompleted && !read.IsCanceled);
            _stream.CompleteOutput(); // (4)
        }
        catch (Exception)
        {
            _stream.Abort(StreamError.ServiceReset);
        }

        await _output.Reader.CompleteAsync();
    }
}
