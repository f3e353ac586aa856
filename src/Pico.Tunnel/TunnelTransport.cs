using System.Runtime.CompilerServices;
using Pico.Core.Tasks;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.NetworkPaths;
using Pico.Tunnel.Transports;

namespace Pico.Tunnel;

/// <summary>
/// The ordered, reliable byte connection under a tunnel. The boundaries of what <see cref="SendAsync"/> was given
/// need not survive. One caller sends and one receives at any time.
/// </summary>
public abstract class TunnelTransport : IAsyncDisposable
{
    /// <summary>Bytes in front of what is sent that are the transport's to write to: room for its framing, so that nothing is copied for it.</summary>
    public const int Headroom = 16;

    /// <summary>Where the frames of a batch begin in its block: behind room for the framing of two transports, one around the other.</summary>
    internal const int BatchStart = 2 * Headroom;

    /// <summary>How many streams had more to send than fitted into the last batch.</summary>
    internal int WaitingStreams { get; set; }

    /// <summary>The peer's address, for logs and status.</summary>
    public abstract string RemoteAddress { get; }

    /// <summary>The socket under it; null if batches need no pacing.</summary>
    public virtual INetworkPath? Line { get; init; }

    /// <summary>True if the kernel holds bytes of the peer that nobody has read yet. Any thread.</summary>
    public virtual bool HasUnread => Line is NetworkPathStream line && TcpState.HasUnread(line.Socket);

    /// <summary>True if the kernel holds bytes that the peer has not acknowledged. Any thread.</summary>
    public bool HasUndelivered => Line is NetworkPathStream line && !TcpState.HasTakenAll(line.Socket);

    /// <summary>What the far end has said when it closed the connection, in words; null if it has not said why.</summary>
    public virtual string? CloseReason => null;

    /// <summary>The size of the largest message that it sends; 0 if there is no limit.</summary>
    public virtual int MaxMessageSize => 0;

    /// <summary>Lowers <see cref="MaxMessageSize"/> to <paramref name="size"/>, unless that is 0.</summary>
    public virtual void LimitMessages(int size)
    {
        // Only a WebSocket has messages.
    }

    /// <summary>
    /// Receives at least one byte into <paramref name="buffer"/>, framing included; 0 means that the peer closed. With an empty buffer it
    /// waits until something can be received (or the peer closed), so that no buffer is held while idle.
    /// </summary>
    public abstract ValueTask<int> ReceiveAsync(Memory<byte> buffer);

    /// <summary>The receiver has seen the connection's end or failure, and receives no more.</summary>
    public virtual void EndReceiving()
    {
        // Only a transport that waits for the peer's close needs to know.
    }

    /// <summary>
    /// Finds the tunnel's bytes in what was received: <paramref name="skip"/> bytes of framing, then <paramref name="payload"/> bytes. Called by the
    /// receiver, in order, with all that is there from where the last call ended; it may change the payload in place. False when more must be
    /// received to tell. Throws <see cref="TunnelException"/> when the peer breaks the framing.
    /// </summary>
    public virtual bool TryUnwrap(Span<byte> received, out int skip, out int payload)
    {
        (skip, payload) = (0, received.Length);
        return payload > 0;
    }

    /// <summary>
    /// Sends all of <paramref name="batch"/> from <see cref="Headroom"/> on. The transport may write to the headroom.
    /// It leaves the rest as it is, or under a mask of four bytes as WebSockets have it.
    /// Once the call has ended, also by a failure, the transport must not use the batch any more.
    /// </summary>
    public abstract ValueTask SendAsync(Memory<byte> batch);

    /// <summary>
    /// Says orderly that nothing more will be sent, and returns within <paramref name="deadline"/> whatever the peer does. Somebody goes on receiving
    /// meanwhile, for a transport may wait for the peer's own close.
    /// </summary>
    public abstract ValueTask CloseAsync(TimeSpan deadline);

    /// <summary>Ends the connection at once; pending calls fail. Safe to call at any time, from any thread, repeatedly.</summary>
    public abstract void Abort();

    /// <summary>Aborts the transport if <paramref name="task"/> fails. See <see cref="BackgroundTask"/>.</summary>
    public void Own(Task task, string job) => BackgroundTask.Own(task, job, this, static transport => transport.Abort());

    /// <inheritdoc/>
    public abstract ValueTask DisposeAsync();

    /// <summary>Sends a block's bytes from <see cref="BatchStart"/> to <paramref name="end"/>, and takes ownership of the block.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    internal virtual async ValueTask SendBatchAsync(Block batch, int end)
    {
        using (batch)
            await SendAsync(batch.Memory[(BatchStart - Headroom)..end]);
    }
}
