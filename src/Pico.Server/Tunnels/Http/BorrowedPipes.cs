using System.IO.Pipelines;
using Pico.Tunnel.Streams;

namespace Pico.Server.Tunnels.Http;

/// <summary>A connection's pipes as HTTP gets them. They are ended by it only if they have not become a tunnel's.</summary>
internal sealed class BorrowedPipes(IDuplexPipe pipes, HttpPhase phase) : IDuplexPipe
{
    /// <inheritdoc/>
    public PipeReader Input { get; } = new BorrowedReader(pipes.Input, phase);

    /// <inheritdoc/>
    public PipeWriter Output { get; } = new BorrowedWriter(pipes.Output, phase);

    private sealed class BorrowedReader(PipeReader reader, HttpPhase phase) : DelegatingPipeReader(reader)
    {
        public override void CancelPendingRead()
        {
            if (phase.Offer is null)
                Inner.CancelPendingRead();
        }

        public override void Complete(Exception? exception = null)
        {
            if (phase.Offer is null)
                Inner.Complete(exception);
        }
    }

    private sealed class BorrowedWriter(PipeWriter writer, HttpPhase phase) : DelegatingPipeWriter(writer)
    {
        public override void CancelPendingFlush()
        {
            if (phase.Offer is null)
                Inner.CancelPendingFlush();
        }

        public override void Complete(Exception? exception = null)
        {
            if (phase.Offer is null)
                Inner.Complete(exception);
        }
    }
}
