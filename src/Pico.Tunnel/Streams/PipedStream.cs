using System.Buffers;
using System.IO.Pipelines;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Streams;

/// <summary>
/// A stream as the two pipes that an HTTP server reads and writes. It ends as a socket does.
/// <code>
///   stream ──▶ (1) copy ──▶ input pipe ──▶ server
///   stream ◀── (2) write from the pipe's buffers ◀── output pipe ◀── server
/// </code>
/// (3) The peer's end or reset closes the connection. (4) The server's end becomes a half-close after the last byte.
/// </summary>
/// <remarks>
/// The server cannot read the stream's own buffers.
/// A stream gives window only for consumed bytes, and a parser may look at a whole body before it consumes any.
/// </remarks>
/// <param name="stream">The stream.</param>
/// <param name="pool">Where the pipes get their buffers. An empty pipe holds none.</param>
/// <param name="closed">Cancelled when the peer has ended its side, or the stream has broken.</param>
/// <param name="asReset">Converts a failure to the exception that the server treats as a reset.</param>
/// <param name="capacity">A pipe takes no more while it holds so many bytes. The stream's window then slows the sender.</param>
public sealed class PipedStream(
    TunnelStream stream, MemoryPool<byte> pool, CancellationTokenSource closed, Func<Exception, Exception> asReset, int capacity = PipedStream.Piece)
    : IDuplexPipe
{
    /// <summary>The most that is copied into the input at once.</summary>
    public const int Piece = 64 * 1024;

    // The server's continuations run on the thread pool, since they may block the tunnel's shared read loop. The tunnel's side only copies, so it runs inline.
    private readonly Pipe _input = Create(pool, capacity, reader: PipeScheduler.ThreadPool, writer: PipeScheduler.Inline);
    private readonly Pipe _output = Create(pool, capacity, reader: PipeScheduler.Inline, writer: PipeScheduler.ThreadPool);

    /// <summary>Gets <see cref="Piece"/>, and returns less while memory is short.</summary>
    public Func<int, int> LimitPiece { get; init; } = static usual => usual;

    /// <inheritdoc/>
    public PipeReader Input => _input.Reader;

    /// <inheritdoc/>
    public PipeWriter Output => _output.Writer;

    /// <summary>Set by <see cref="RunAsync"/>. Completes when the stream has accepted the server's last byte, or has broken.</summary>
    public Task Sending { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// Copies bytes until the stream breaks, both sides have finished, or the peer sends more after the server has finished.
    /// It keeps waiting for a silent peer, because a reset could discard bytes that a slow client has not read.
    /// </summary>
    /// <param name="countReceived">Gets the size of each piece that the peer has sent.</param>
    /// <param name="countSent">Gets the size of each piece that was sent to the peer.</param>
    public Task RunAsync(Action<long> countReceived, Action<long> countSent)
    {
        // While the server does not read, the receiving loop waits for the pipe and would not see a reset. So a reset cancels that wait.
        stream.OnBroken(static input => ((Pipe)input!).Writer.CancelPendingFlush(), _input);
        return Task.WhenAll(ReceiveAsync(countReceived), Sending = SendAsync(countSent));
    }

    /// <summary>Sends what the server has written so far, and nothing after that.</summary>
    public void StopSending() => _output.Reader.CancelPendingRead();

    /// <summary>The server is done with both pipes.</summary>
    public async ValueTask CompleteAsync()
    {
        await _input.Reader.CompleteAsync();
        await _output.Writer.CompleteAsync();
    }

    private static Pipe Create(MemoryPool<byte> pool, int capacity, PipeScheduler reader, PipeScheduler writer) =>
        new(new(pool, reader, writer, pauseWriterThreshold: capacity, resumeWriterThreshold: capacity / 2, useSynchronizationContext: false));

    private async Task ReceiveAsync(Action<long> count)
    {
        Exception? failure = null;
        try
        {
            for (var isOver = false; !isOver;)
            {
                var read = await stream.Input.ReadAsync();
                var taken = read.Buffer.Slice(0, Math.Min(read.Buffer.Length, LimitPiece(Piece)));
                isOver = read.IsCompleted && taken.Length == read.Buffer.Length;
                foreach (var segment in taken)
                    _input.Writer.Write(segment.Span); // (1)
                count(taken.Length);
                stream.Input.AdvanceTo(taken.End);

                var flushed = await _input.Writer.FlushAsync();
                if (flushed.IsCanceled)
                    throw new StreamException(stream.Error, "the stream failed");
                isOver |= flushed.IsCompleted;
            }
        }
        catch (Exception e)
        {
            failure = asReset(e);
        }

        // This order lets the server know that the client is gone before a read fails, so it logs no error. The callbacks run on the thread pool.
        await closed.CancelAsync(); // (3)
        await _input.Writer.CompleteAsync(failure);
    }

    private async Task SendAsync(Action<long> count)
    {
        try
        {
            ReadResult read;
            do
            {
                read = await _output.Reader.ReadAsync();
                await stream.WriteAsync(read.Buffer); // (2)
                count(read.Buffer.Length);
                _output.Reader.AdvanceTo(read.Buffer.End);
            }
            while (!read.IsCompleted && !read.IsCanceled);
            stream.CompleteOutput(); // (4)
        }
        catch (Exception)
        {
            stream.Abort(StreamError.ServiceReset);
        }

        await _output.Reader.CompleteAsync();
    }
}
