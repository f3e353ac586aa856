using System.Runtime.CompilerServices;
using Pico.Tunnel.Connections;
using Pico.Tunnel.Lines;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Resuming;

/// <summary>A stream of a peer link as the connection of a tunnel that was resumed through another node. Takes ownership of the stream.</summary>
/// <param name="stream">An open stream.</param>
/// <param name="remoteAddress">The agent's address, for people.</param>
public sealed class StreamCarrier(TunnelStream stream, string remoteAddress) : TunnelTransport
{
    /// <summary>Windows settle at about two such round trips of what the line carries, which is one batch.</summary>
    private static readonly TimeSpan MinRoundTrip = TimeSpan.FromMilliseconds(10);

    private readonly RelayedLine _line = new(stream);
    private readonly Stream _bytes = stream.AsStream();
    private readonly TaskCompletionSource _peerEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc/>
    public override string RemoteAddress { get; } = remoteAddress;

    /// <inheritdoc/>
    public override ILine? Line => _line;

    /// <inheritdoc/>
    public override ValueTask<int> ReceiveAsync(Memory<byte> buffer) => _bytes.ReadAsync(buffer);

    /// <inheritdoc/>
    public override void EndReceiving() => _peerEnded.TrySetResult();

    /// <inheritdoc/>
    public override ValueTask SendAsync(Memory<byte> batch) => _line.WriteAsync(batch[Headroom..]);

    /// <inheritdoc/>
    public override async ValueTask CloseAsync(TimeSpan deadline)
    {
        stream.CompleteOutput();
        // A reset would drop what the other node has not passed on yet.
        await _peerEnded.Task.WaitAsync(deadline, TimeProvider.System).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <inheritdoc/>
    public override void Abort()
    {
        _peerEnded.TrySetResult();
        stream.Abort(StreamError.Cancelled);
    }

    /// <inheritdoc/>
    public override ValueTask DisposeAsync() => _bytes.DisposeAsync();

    /// <summary>
    /// The relaying node's windows for such a stream on <paramref name="link"/>. They start at the least size, and grow only while the agent's line
    /// keeps up. What has passed the window waits in one queue, where no small message can overtake it.
    /// </summary>
    internal static TunnelOptions WindowsOf(TunnelConnection link) => link.Options with
    {
        InitialWindow = link.Options.MinWindow,
        ModestWindow = link.Options.MinWindow,
        MinRoundTrip = link.Time.TicksOf(MinRoundTrip),
    };

    /// <summary>The other node has the socket. A full line shows here as writes that wait for the stream's window.</summary>
    private sealed class RelayedLine(TunnelStream stream) : ILine
    {
        private readonly TimeProvider _time = stream.Tunnel.Time;
        private Pacing _pacing = new(stream.Tunnel.Time.TimestampFrequency);
        private volatile bool _isFull;

        public int Allowance => _pacing.Allowance;

        public bool IsFull => _isFull;

        public LineFigures? Measure() => null;

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
        public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
        {
            var began = _time.GetTimestamp();
            var writing = stream.WriteAsync(bytes);
            var waits = _isFull = !writing.IsCompleted;
            await writing;
            _isFull = false;
            var now = _time.GetTimestamp();
            _pacing.Record(bytes.Length, now, waits ? now - began : 0);
        }
    }
}
