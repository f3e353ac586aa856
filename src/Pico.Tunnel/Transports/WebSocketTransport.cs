using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;
using Pico.Tunnel.Buffers;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Transports;

/// <summary>
/// A tunnel over a WebSocket (RFC 6455), after its upgrade: binary messages whose boundaries mean nothing. Takes ownership of <paramref name="stream"/>.
/// <code>
///   batch: [headroom | frames …] ─1▶ header into the headroom, mask in place ─2▶ one write
///   one read ─▶ [header | payload | header | payload …] ─3▶ TryUnwrap gives each payload where it lies
/// </code>
/// The framework's WebSocket copies what it sends into a second buffer, reads each header by a call of its own, and in a client loads OpenSSL for its masks.
/// (4) A ping is answered; while an answer waits for its turn, further ones are not, so pings cannot pile up. The tunnel has its own.
/// (5) A gateway that finds a message too big closes the connection. The next connections then send each batch in pieces.
/// </summary>
/// <param name="stream">What the upgrade left.</param>
/// <param name="isClient">Clients mask what they send, and servers insist on it.</param>
/// <param name="remoteAddress">The peer's address, for people.</param>
/// <param name="abort">Ends the connection under <paramref name="stream"/> instead of disposing of that, which Kestrel's TLS streams do not permit.</param>
public sealed class WebSocketTransport(Stream stream, bool isClient, string remoteAddress, Action? abort = null) : TunnelTransport
{
    private const ushort NormalClosure = 1000;
    private const ushort MessageTooBig = 1009;

    /// <summary>The first piece stays below the 32 KiB of the stricter gateways. Each further close takes a quarter, down to the least.</summary>
    private const int LargestPiece = (32 * 1024) - Headroom, LeastPiece = LargestPiece / 16;

    private readonly SemaphoreSlim _sending = new(1);
    private readonly TaskCompletionSource _peerEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private MaskSource _masks; // the sender's, i.e. of who holds _sending
    private int _answering;    // 1 while a pong is on its way
    private int _aborted;      // 1 when there is nothing to abort any more
    private volatile string? _closeReason;

    // The receiver's.
    private WebSocketFrame _frame;
    private long _remaining;
    private bool _isInMessage;
    private bool _closed;

    /// <inheritdoc/>
    public override string RemoteAddress { get; } = remoteAddress;

    /// <summary>Completes when it was disposed of. A tunnel that resumes lets go of a connection before its own end.</summary>
    public Task WhenDisposed => _disposed.Task;

    /// <inheritdoc/>
    public override string? CloseReason => _closeReason;

    /// <inheritdoc/>
    public override int MaxMessageSize => Limit.Size;

    /// <summary>Holds <see cref="MaxMessageSize"/>. Set it before HELLO, to share it with the other connections to the same peer.</summary>
    public MessageLimit Limit { get; set; } = new();

    /// <inheritdoc/>
    public override void LimitMessages(int size)
    {
        var piece = Math.Clamp(size, LeastPiece, LargestPiece);
        if (size != 0 && (Limit.Size == 0 || piece < Limit.Size))
            Limit.Size = piece;
    }

    /// <inheritdoc/>
    public override ValueTask<int> ReceiveAsync(Memory<byte> buffer) => _closed ? ValueTask.FromResult(0) : stream.ReadAsync(buffer);

    /// <inheritdoc/>
    public override void EndReceiving()
    {
        _closed = true;
        _peerEnded.TrySetResult();
    }

    /// <inheritdoc/>
    public override bool TryUnwrap(Span<byte> received, out int skip, out int payload) // 3
    {
        (skip, payload) = (0, 0);
        if (_closed)
        {
            // What comes after the close, or after a broken frame, says nothing.
            skip = received.Length;
            return skip > 0;
        }

        try
        {
            if (_remaining == 0)
            {
                skip = WebSocketFrame.Read(received, out var frame);
                if (skip == 0)
                    return false;
                if (frame.IsControl)
                    return TryTakeControl(frame, received, ref skip);
                Begin(frame);
            }
        }
        catch (TunnelException)
        {
            EndReceiving();
            throw;
        }

        payload = (int)Math.Min(_remaining, received.Length - skip);
        _remaining -= payload;
        if (_frame.IsMasked)
            _frame = _frame with { Mask = WebSocketFrame.ApplyMask(received.Slice(skip, payload), _frame.Mask) };
        return skip + payload > 0;
    }

    /// <inheritdoc/>
    public override ValueTask SendAsync(Memory<byte> batch) =>
        Limit.Size is > 0 and var size && batch.Length - Headroom > size ? SendPiecesAsync(batch[Headroom..], size) : SendAsync(WebSocketOpcode.Binary, batch);

    /// <inheritdoc/>
    public override async ValueTask CloseAsync(TimeSpan deadline)
    {
        // Waits for the peer's own close, too: ASP.NET's sockets end with a TCP reset, which may overtake what was sent last.
        try
        {
            var frame = new byte[Headroom + sizeof(ushort)];
            BinaryPrimitives.WriteUInt16BigEndian(frame.AsSpan(Headroom), NormalClosure);
            await Task.WhenAll(SendAsync(WebSocketOpcode.Close, frame).AsTask(), _peerEnded.Task).WaitAsync(deadline, TimeProvider.System);
        }
        catch (Exception e) when (e is IOException or TimeoutException or OperationCanceledException or ObjectDisposedException or InvalidOperationException)
        {
            // The close cannot be delivered: the connection is gone or the peer is not reading.
            Abort();
        }
    }

    /// <inheritdoc/>
    public override void Abort()
    {
        _peerEnded.TrySetResult();
        if (Interlocked.Exchange(ref _aborted, 1) != 0)
            return;
        (abort ?? stream.Dispose)();
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        _peerEnded.TrySetResult();
        _aborted = 1;
        _sending.Dispose();
        try
        {
            await stream.DisposeAsync();
        }
        finally
        {
            _disposed.TrySetResult();
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask SendAsync(WebSocketOpcode opcode, Memory<byte> batch)
    {
        if (!_sending.Wait(0, CancellationToken.None))
            await _sending.WaitAsync();
        try
        {
            await stream.WriteAsync(Wrap(opcode, batch)); // 2
        }
        finally
        {
            _sending.Release();
        }
    }

    // Copies, because the header of a piece would overwrite bytes that a resume may need again.
    private async ValueTask SendPiecesAsync(ReadOnlyMemory<byte> payload, int size) // 5
    {
        using var block = BlockPool.Medium.Rent();
        while (!payload.IsEmpty)
        {
            var length = Math.Min(size, payload.Length);
            payload[..length].CopyTo(block.Memory[Headroom..]);
            payload = payload[length..];
            await SendAsync(WebSocketOpcode.Binary, block.Memory[..(Headroom + length)]);
        }
    }

    private Memory<byte> Wrap(WebSocketOpcode opcode, Memory<byte> batch) // 1
    {
        var payload = batch.Span[Headroom..];
        var mask = isClient ? _masks.Next() : 0;
        if (isClient)
            WebSocketFrame.ApplyMask(payload, mask);
        var frame = new WebSocketFrame(opcode, IsFinal: true, isClient, mask, payload.Length);
        var start = Headroom - frame.HeaderSize;
        frame.Write(batch.Span[start..]);
        return batch[start..];
    }

    private void Begin(WebSocketFrame frame)
    {
        if (frame.IsMasked == isClient)
            throw Violation(isClient ? "the server sent a masked frame" : "the client sent an unmasked frame");
        if (frame.Opcode == WebSocketOpcode.Text)
            throw Violation("the peer sent a text message; tunnels use binary ones");
        if (frame.Opcode != (_isInMessage ? WebSocketOpcode.Continuation : WebSocketOpcode.Binary))
            throw Violation("the peer sent a WebSocket frame that is not part of a binary message");
        _isInMessage = !frame.IsFinal;
        _frame = frame;
        _remaining = frame.Length;
    }

    private bool TryTakeControl(WebSocketFrame frame, Span<byte> received, ref int skip)
    {
        var payload = received[skip..];
        if (payload.Length < frame.Length)
        {
            skip = 0;
            return false;
        }

        payload = payload[..(int)frame.Length];
        if (frame.IsMasked == isClient || frame.Opcode > WebSocketOpcode.Pong)
            throw Violation("the peer sent an invalid WebSocket control frame");
        skip += payload.Length;
        if (frame.IsMasked)
            WebSocketFrame.ApplyMask(payload, frame.Mask);
        if (frame.Opcode == WebSocketOpcode.Close)
            TakeClose(payload);
        else if (frame.Opcode == WebSocketOpcode.Ping && Interlocked.Exchange(ref _answering, 1) == 0)
            Own(AnswerAsync(payload.ToArray()), "answering a WebSocket's ping");
        return true;
    }

    private void TakeClose(ReadOnlySpan<byte> payload)
    {
        var code = payload.Length >= sizeof(ushort) ? BinaryPrimitives.ReadUInt16BigEndian(payload) : NormalClosure;
        var text = payload.Length > sizeof(ushort) ? Encoding.UTF8.GetString(payload[sizeof(ushort)..]) : "";
        var reason = text.Length == 0 ? "" : $" \"{string.Concat(text.Select(static c => char.IsControl(c) ? ' ' : c))}\"";
        if (code == MessageTooBig) // 5
        {
            LimitMessages(Limit.Size == 0 ? LargestPiece : Limit.Size / 4);
            reason += $", so messages are now limited to {Limit.Size} bytes";
        }

        // Pico itself closes with the normal code and no text.
        if (code != NormalClosure || text.Length > 0)
            _closeReason = $"an intermediate gateway closed the WebSocket with code {code}{reason}";
        EndReceiving();
    }

    private async Task AnswerAsync(byte[] ping) // 4
    {
        var pong = new byte[Headroom + ping.Length];
        ping.CopyTo(pong, Headroom);
        try
        {
            await SendAsync(WebSocketOpcode.Pong, pong);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException or InvalidOperationException)
        {
            // The tunnel's writer or reader will find out and say so.
        }

        Volatile.Write(ref _answering, 0);
    }

    private static TunnelException Violation(string message) => new(TunnelError.ProtocolError, message);
}
