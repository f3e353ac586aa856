using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Pico.Agent.Serving;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;
using Pico.Tunnel.Streams;
using Pico.Tunnel.Transports;

namespace Pico.Agent.Sockets;

/// <summary>
/// A TCP connection of the agent or of <c>forward</c> as an end of a splice.
/// It waits with a small buffer or none, and rents a large one only while data is available, so an idle connection holds little memory.
/// A bandwidth limit delays each chunk. That also slows the stream's peer, which gets credit only for bytes written to the socket.
/// In <c>forward</c> the socket leads to a client, although the counters and the reset code say "service".
/// </summary>
/// <param name="connection">The connection, which this object owns.</param>
/// <param name="stream">The other end of the splice.</param>
/// <param name="buffers">Supplies the receive buffers.</param>
/// <param name="statistics">Where the bytes are counted.</param>
/// <param name="time">The clock.</param>
internal sealed class SocketEnd(ServiceConnection connection, IByteStream stream, ReceiveBuffers buffers, ForwardingStatistics statistics, TimeProvider time)
    : ISpliceEnd
{
    /// <summary>
    /// The most bytes per send. It exceeds one read of a tunnel, because splitting a read would cost an extra send and wake the service for few bytes.
    /// </summary>
    private const int MaxSend = 160 * 1024;

    private Task _halfClosing = Task.CompletedTask;
    private Task? _resetting;
    private volatile bool _isAborted;

    // Only the reader uses these.
    private Block? _small = buffers.BeginWaiting();
    private Block? _large;
    private Memory<byte> _unread;
    private ReceiveSize _size;
    private bool _mayHaveMore; // the last receive has filled its block

    /// <summary>
    /// True if the socket leads to a client. A client gets its pending bytes before a service's reset is passed on.
    /// </summary>
    public bool IsClients { get; init; }

    /// <summary>Counts what is sent, if the connection carries requests.</summary>
    public DeliveredBytes? Delivered { get; init; }

    /// <summary>Paces what is sent.</summary>
    public Pacer.Flow? Inbound { get; init; }

    /// <summary>Paces what is received.</summary>
    public Pacer.Flow? Outbound { get; init; }

    /// <summary>Why the connection itself has broken; null if it has not.</summary>
    public Exception? Failure { get; private set; }

    /// <inheritdoc/>
    public SocketWatch? Watch => connection.Watch;

    /// <summary>The timestamp at which the splice has first reset the connection; 0 if it has not.</summary>
    public long AbortedAt { get; private set; }

    /// <inheritdoc/>
    public int MaxWrite => Inbound?.Piece ?? MaxSend;

    /// <inheritdoc/>
    public bool HasStoppedTaking { get; private set; }

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            while (_unread.IsEmpty)
            {
                // Skip the small block when reads are large, because it would split each read in two.
                var block = _mayHaveMore || !_size.IsSmallest ? null : _small;
                var received = _mayHaveMore ? 0 : await connection.ReceiveAsync(block?.Memory ?? Memory<byte>.Empty);
                if (block is null)
                {
                    block = _large = buffers.Rent(_size);
                    received = await connection.TryReceiveAsync(RoomIn(block));
                }

                if (received == 0)
                {
                    ReturnBlocks();
                    return new(ReadOnlySequence<byte>.Empty, isCanceled: false, isCompleted: true);
                }

                Keep(RoomIn(block), received);
            }
        }
        catch (Exception failure)
        {
            Break(failure);
            throw;
        }

        var piece = _unread[..Math.Min(_unread.Length, Outbound?.Piece ?? int.MaxValue)];
        if (Outbound is not null)
        {
            connection.Share?.Pause();
            await Outbound.WaitAsync(piece.Length);
        }

        return new(new(piece), isCanceled: false, isCompleted: false);
    }

    /// <inheritdoc/>
    public void Advance(in ReadOnlySequence<byte> taken)
    {
        var count = (int)taken.Length;
        statistics.CountFromService(count);
        _unread = _unread[count..];
        if (count > 0 && !_unread.IsEmpty)
            return;
        ReturnLarge(); // a count of 0 occurs only at the end or after a failure
        connection.Share?.Resume();
    }

    /// <inheritdoc/>
    /// <remarks>The node learns here what was delivered, because that count depends on how the connection ended.</remarks>
    public async ValueTask<Exception?> FindBreakAsync()
    {
        if (await connection.FindBreakAsync(time) is { } cause)
        {
            Break(new IOException($"The connection broke: {cause.Message}", cause));
            return cause;
        }

        if (Delivered is not null)
            await Delivered.EndAsync(stream, connection);
        return null;
    }

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask WriteAsync(ReadOnlySequence<byte> data)
    {
        var length = (int)data.Length;
        try
        {
            if (Inbound is not null)
                await Inbound.WaitAsync(length);
            if (Delivered?.TryBegin(length) == false)
                throw new IOException("The service closed the connection.");
            await connection.SendAsync(data);
            statistics.CountToService(length);
        }
        catch
        {
            HasStoppedTaking = true;
            throw;
        }
    }

    /// <inheritdoc/>
    public void CompleteOutput() => _halfClosing = HalfCloseAsync();

    /// <inheritdoc/>
    public void Abort(StreamError error)
    {
        if (AbortedAt == 0)
            AbortedAt = time.GetTimestamp();
        _isAborted = true;
        if (IsClients && error == StreamError.ServiceReset)
            _resetting ??= ResetWhenTakenAsync();
        else if (stream.Error == StreamError.TunnelLost)
            connection.Close();
        else
            connection.Abort();
        Inbound?.Leave();
        Outbound?.Leave();
    }

    /// <inheritdoc/>
    public SocketWatch.ReaderWait BeginWait()
    {
        connection.Share?.Pause();
        return connection.Watch?.BeginWait() ?? default;
    }

    /// <inheritdoc/>
    /// <remarks>A late reset would let the client's next connection overtake it, and some services take only one at a time.</remarks>
    public Task WhenTakenAsync(Task writing) => connection.WhenTakenAsync(writing, time, skipsDelayedAck: !IsClients);

    /// <summary>Resets both ends after the reader or the <see cref="SocketWatch"/> has found the connection broken.</summary>
    public void Break(Exception cause)
    {
        Failure ??= connection.Watch?.Cause ?? (_isAborted ? null : cause);
        _isAborted = true;
        Delivered?.Break(stream);
        stream.Abort(StreamError.ServiceReset);
        connection.Abort();
    }

    /// <summary>Lets the peer receive the pending bytes, and closes the connection. Call it after the splice.</summary>
    public async Task CloseAsync()
    {
        ReturnBlocks();
        await _halfClosing;
        if (IsClients && _isAborted)
            await (_resetting ?? ResetWhenTakenAsync());
        if (connection.Share is { HasBacklog: true })
            await connection.WhenTakenAsync(Task.CompletedTask, time);
        connection.Dispose();
    }

    private static Memory<byte> RoomIn(Block block) => block.Memory[..Math.Min(block.Memory.Length, ReceiveSize.Max)];

    /// <summary>Records a receive into the buffer <paramref name="room"/>. A negative count means that no data was available.</summary>
    private void Keep(Memory<byte> room, int received)
    {
        _mayHaveMore = received == room.Length;
        if (received < 0)
        {
            ReturnLarge();
            return;
        }

        _unread = room[..received];
        _size.Note(received, room.Length);
        connection.Share?.RecordReceived(received);
    }

    private async Task HalfCloseAsync()
    {
        try
        {
            connection.Watch?.RecordUse(); // the peer has to acknowledge the FIN too
            await connection.CompleteSendAsync();
        }
        catch (Exception)
        {
            // Ignored, because the read loop finds out whether the peer has closed or reset the connection.
        }
    }

    private async Task ResetWhenTakenAsync()
    {
        await WhenTakenAsync(Task.CompletedTask);
        connection.Close();
    }

    private void ReturnLarge()
    {
        if (_large is not null)
            buffers.Return(_large);
        _large = null;
    }

    private void ReturnBlocks()
    {
        ReturnLarge();
        buffers.EndWaiting(_small);
        _small = null;
    }
}
