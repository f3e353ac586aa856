using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Streams;

namespace Pico.Tunnel.Http2;

/// <summary>One of the <see cref="BudgetedConnections"/>, as .NET's client reads and writes it.</summary>
/// <param name="input">What the service sends.</param>
/// <param name="received">Turns that into what the client reads.</param>
/// <param name="output">What the service is sent.</param>
/// <param name="windows">The flow control.</param>
/// <param name="close">Ends the connection. It may be called again.</param>
internal sealed class BudgetedConnection(PipeReader input, FrameInput received, FrameOutput output, CallWindows windows, Action close) : AsyncStream
{
    private const int PrefaceLength = 24;

    /// <summary>The client waits for each of its writes. So only credit for a service that sends without reading can pile up so far.</summary>
    private const int MaxQueued = 4 * 1024 * 1024;

    private readonly RequestFrames _requests = new(output, windows);
    private bool _hasWritten;

    /// <inheritdoc/>
    /// <remarks>.NET's client writes only whole frames, and begins with the preface and its SETTINGS.</remarks>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        var frames = buffer.Span;
        if (!_hasWritten)
        {
            var greeting = PrefaceLength + Http2Frame.Size + Http2Frame.Read(frames[PrefaceLength..]).Length;
            output.Queue(frames[..greeting]);
            windows.OnGreeting();
            frames = frames[greeting..];
            _hasWritten = true;
        }

        _requests.Queue(frames);
        return output.FlushAsync();
    }

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (received.HasOwnBytes)
            return received.TakeOwnBytes(buffer.Span);
        while (true)
        {
            var count = Copy(await input.ReadAsync(cancellationToken), buffer.Span, out var isOver);
            if (output.Queued > MaxQueued)
                throw new ProtocolViolationException("The service sends HTTP/2 frames, but reads none.");
            output.Flush();
            if (isOver)
                return count;
        }
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
            close();
        base.Dispose(disposing);
    }

    private int Copy(in ReadResult read, Span<byte> to, out bool isOver)
    {
        var rest = read.Buffer;
        var hasResult = true;
        try
        {
            var count = received.Copy(ref rest, to);
            hasResult = count > 0 || to.IsEmpty; // an empty read only waits for bytes
            isOver = hasResult || read.IsCompleted;
            return count;
        }
        finally
        {
            input.AdvanceTo(rest.Start, hasResult ? rest.Start : rest.End);
        }
    }
}
