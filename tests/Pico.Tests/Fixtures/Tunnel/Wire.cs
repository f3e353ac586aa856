using Pico.Tunnel;
using Pico.Tunnel.Transports;

namespace Pico.Tests.Fixtures.Tunnel;

/// <summary>A WebSocket connection in memory that breaks when told to, or after a given byte of either direction.</summary>
internal sealed class Wire
{
    private readonly TaskCompletionSource _broken = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly End _up;
    private readonly End _down;
    private volatile bool _isSilent;

    /// <param name="up">How many bytes pass from the client.</param>
    /// <param name="down">How many pass from the server.</param>
    /// <param name="breaksSilently">Further bytes vanish. Else both ends see the end.</param>
    /// <param name="largestRead">The most that one read gets.</param>
    public Wire(long up = long.MaxValue, long down = long.MaxValue, bool breaksSilently = false, int largestRead = int.MaxValue)
    {
        var (client, server) = MemoryTransport.CreateStreams(capacity: 64 * 1024);
        Action broke = breaksSilently ? Silence : Cut;
        Client = new WebSocketTransport(_up = new End(this, client, up, largestRead, broke), isClient: true, "node");
        Server = new WebSocketTransport(_down = new End(this, server, down, largestRead, broke), isClient: false, "agent");
    }

    public TunnelTransport Client { get; }

    public TunnelTransport Server { get; }

    /// <summary>How many messages the client has written.</summary>
    public int MessagesUp => _up.Writes;

    /// <summary>How many messages the server has written.</summary>
    public int MessagesDown => _down.Writes;

    /// <summary>Completes when it was cut or silenced.</summary>
    public Task Broken => _broken.Task;

    /// <summary>Both ends see the end of the connection.</summary>
    public void Cut()
    {
        Client.Abort();
        Server.Abort();
        _broken.TrySetResult();
    }

    /// <summary>What is written from now on vanishes.</summary>
    public void Silence()
    {
        _isSilent = true;
        _broken.TrySetResult();
    }

    private sealed class End(Wire wire, Stream inner, long left, int largestRead, Action broke) : Stream
    {
        // A pipe's writer is not safe against a disposal on another thread.
        private readonly Lock _lock = new();
        private bool _isDisposed;
        private int _writes;

        public int Writes => Volatile.Read(ref _writes);

        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            lock (_lock)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                return inner.ReadAsync(buffer[..Math.Min(buffer.Length, largestRead)], cancellationToken);
            }
        }

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = wire._isSilent ? 0 : (int)Math.Min(buffer.Length, left);
            left -= count;
            Interlocked.Increment(ref _writes);
            Task writing;
            lock (_lock)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                writing = inner.WriteAsync(buffer[..count], cancellationToken).AsTask();
            }

            if (count < buffer.Length && !wire._isSilent)
                broke();
            await writing;
        }

        public override void Flush()
        {
        }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            lock (_lock)
            {
                if (!_isDisposed)
                    inner.Dispose();
                _isDisposed = true;
            }

            base.Dispose(disposing);
        }
    }
}
