using System.IO.Pipelines;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Http2;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.Connections.Scheduling;

/// <summary>
/// The output of an HTTP/2 connection, which moves Kestrel's loop that writes responses to the <see cref="Trampoline"/>.
/// That loop continues in the synchronization context in which it has waited. Only it writes DATA, so a flush of DATA leaves such a context behind.
/// </summary>
internal sealed class ResponseLoopCapture(PipeWriter output) : DelegatingPipeWriter(output)
{
    private Memory<byte> _buffer;
    private bool _hasData;

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => _buffer = Inner.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        // Kestrel writes each frame's header by itself. No control frame has a payload of that length.
        _hasData |= bytes == Http2Frame.Size && _buffer.Length >= bytes && Http2Frame.Read(_buffer.Span).Type == Http2FrameType.Data;
        _buffer = default;
        Inner.Advance(bytes);
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        var context = _hasData ? LoopContext.Instance : SynchronizationContext.Current;
        _hasData = false;
        SynchronizationContext.SetSynchronizationContext(null); // the flush may run the sender, which must not capture it
        try
        {
            return Inner.FlushAsync(cancellationToken);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    private sealed class LoopContext : SynchronizationContext
    {
        public static readonly LoopContext Instance = new();

        public override void Post(SendOrPostCallback callback, object? state) =>
            Trampoline.Scheduler.Schedule(static posted => ((Posted)posted!).Run(), new Posted(callback, state));
    }

    private sealed class Posted(SendOrPostCallback callback, object? state)
    {
        public void Run()
        {
            var former = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(LoopContext.Instance);
            try
            {
                callback(state);
            }
            finally
            {
                SynchronizationContext.SetSynchronizationContext(former);
            }
        }
    }
}
