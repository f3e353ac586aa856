using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace Pico.Server.Tcp;

/// <summary>
/// Reads a socket for a splice, which consumes all that it gets. Small messages take one receive into a small buffer. Only bulk data rents a large one,
/// after a zero-byte read, so an idle connection holds little. What a proxy's handshake leaves unconsumed is copied, and given again.
/// </summary>
internal sealed class SocketReader(Socket socket) : PipeReader
{
    private const int Small = 2 * 1024;
    private const int Large = 64 * 1024;

    private readonly byte[] _small = new byte[Small];
    private byte[]? _large;
    private bool _isBulk;
    private ReadOnlySequence<byte> _given;
    private byte[]? _kept;

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (_kept is not null)
            return new(_given = new(_kept), isCanceled: false, isCompleted: false);
        if (_isBulk)
        {
            await socket.ReceiveAsync(Memory<byte>.Empty, SocketFlags.None, cancellationToken);
            _large = ArrayPool<byte>.Shared.Rent(Large);
        }

        var buffer = _large ?? _small;
        var count = await socket.ReceiveAsync(buffer.AsMemory(), SocketFlags.None, cancellationToken);
        _isBulk = count >= Small;
        _given = new(buffer, 0, count);
        return new(_given, isCanceled: false, isCompleted: count == 0);
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null)
    {
        if (_large is not null)
            ArrayPool<byte>.Shared.Return(_large);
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
