using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Pico.Server.Limits.Memory;
using Pico.Tunnel;
using Pico.Tunnel.Relaying;
using Pico.Tunnel.Streams;

namespace Pico.Server.Tcp;

/// <summary>
/// Reads a socket for a splice, which consumes all that it gets. Small messages take one receive into a small buffer. Only bulk data rents a large one,
/// after a zero-byte read, so an idle connection holds little. What a proxy's handshake leaves unconsumed is copied, and given again.
/// </summary>
internal sealed class SocketReader(Socket socket, ClientBuffers? buffers) : PipeReader
{
    private const int Small = 2 * 1024;

    private readonly byte[] _small = new byte[Small];
    private IMemoryOwner<byte>? _large;
    private bool _isBulk;
    private ReadOnlySequence<byte> _given;
    private byte[]? _kept;

    /// <summary>Where the bytes go. A large read takes only what fits into its window, so a stalled connection leaves its bytes in the kernel.</summary>
    public TunnelStream? Destination { get; set; }

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (_kept is not null)
            return new(_given = new(_kept), isCanceled: false, isCompleted: false);
        Memory<byte> buffer = _small;
        if (_isBulk)
        {
            await socket.ReceiveAsync(Memory<byte>.Empty, SocketFlags.None, cancellationToken);
            if ((Destination?.CountCredit() ?? long.MaxValue) is > Small and var credit)
            {
                _large = TransportMemory.Pool.Rent();
                buffer = _large.Memory[..(int)Math.Min(credit, _large.Memory.Length)];
            }
        }

        int count;
        try
        {
            count = await socket.ReceiveAsync(buffer, SocketFlags.None, cancellationToken);
        }
        catch
        {
            Complete();
            throw;
        }

        buffers?.RecordReceived(count);
        _isBulk = count >= Small;
        _given = new(buffer[..count]);
        return new(_given, isCanceled: false, isCompleted: count == 0);
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null)
    {
        _large?.Dispose();
        _large = null;
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        result = default;
        return false;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _kept = consumed.Equals(_given.End) || _given.Slice(consumed) is not { IsEmpty: false } rest ? null : rest.ToArray();
        _given = default;
        Complete();
    }

    /// <inheritdoc/>
    public override void CancelPendingRead() => throw new NotSupportedException("Close the socket to end a read.");
}
