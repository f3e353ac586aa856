using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Streams;

namespace Pico.Server.Proxy.Connections.Scheduling;

/// <summary>The input of an HTTP/2 connection. Kestrel handles a small read on the thread that has received it, in a <see cref="Trampoline"/> scope.</summary>
internal sealed class Http2Input(PipeReader input) : DelegatingPipeReader(input)
{
    /// <summary>After this many bytes, a read goes to the thread pool. So a client that never pauses cannot keep a socket thread.</summary>
    private const int BytesPerTurn = 16 * 1024;

    private long _bytesInTurn;

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var reading = Inner.ReadAsync(cancellationToken);
        var hasWaited = !reading.IsCompleted;
        var read = await reading;
        _bytesInTurn += read.Buffer.Length;
        // An end may be reported under Kestrel's lock, and fails all requests at once.
        var isLast = read.IsCompleted || read.IsCanceled;
        if (isLast || _bytesInTurn > BytesPerTurn)
        {
            _bytesInTurn = 0;
            if (Trampoline.IsOn) // otherwise Kestrel's scheduler does it
                await Trampoline.YieldToPool();
        }
        else if (hasWaited)
        {
            await Trampoline.Enter();
        }

        return read;
    }
}
