using System.Runtime.CompilerServices;
using Pico.Tunnel.Connections;
using Pico.Tunnel.NetworkPaths;
using Pico.Tunnel.Protocol;

namespace Pico.Tunnel.Resuming;

/// <summary>A stream of a peer link as the connection of a tunnel that was resumed through another node. Takes ownership of the stream.</summary>
/// <param name="stream">An open stream.</param>
/// <param name="remoteAddress">The agent's address, for people.</param>
public sealed class StreamCarrier(TunnelStream stream, string remoteAddress) : TunnelTransport
{
    /// <summary>The minimum round trip assumed for window growth. Windows settle at about twice this time's worth of data, which is one batch.</summary>
    private static readonly TimeSpan MinRoundTrip = TimeSpan.FromMilliseconds(10);

    private readonly RelayedPath _path = new(stream);
    private readonly Stream _bytes = stream.AsStream();
    private readonly TaskCompletionSource _peerEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc/>
    public override string RemoteAddress { get; } = remoteAddress;

    /// <inheritdoc/>
    public override INetworkPath? Line => _path;

    /// <inheritdoc/>
    public override ValueTask<int> ReceiveAsync(Memory<byte> buffer) => _bytes.ReadAsync(buffer);

    /// <inheritdoc/>
    public override void EndReceiving() => _peerEnded.TrySetResult();

    /// <inheritdoc/>
    public override ValueTask SendAsync(Memory<byte> batch) => _path.WriteAsync(batch[Headroom..]);

    /// <inheritdoc/>
    public override async ValueTask CloseAsync(TimeSpan deadline)
    {
        stream.CompleteOutput();
        // Wait for the peer's close, because a reset would drop bytes that the node across the link has not forwarded yet.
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
    /// Returns the relaying node's window options for a stream that carries a tunnel over <paramref name="link"/>.
    /// Windows start at the minimum and grow only while the agent's path keeps up, because small messages cannot overtake data already sent.
    /// </summary>
    internal static TunnelOptions WindowsOf(TunnelConnection link) => link.Options with
    {
        InitialWindow = link.Options.MinWindow,
        ModestWindow = link.Options.MinWindow,
        MinRoundTrip = link.Time.TicksOf(MinRoundTrip),
    };

    /// <summary>Estimates the path's rate from writes that wait for credit, because the socket is on the other node.</summary>
    private sealed class RelayedPath(TunnelStream stream) : INetworkPath
    {
        private readonly TimeProvider _time = stream.Tunnel.Time;
        private Pacing _pacing = new(stream.Tunnel.Time.TimestampFrequency);
        private volatile bool _isFull;

        public int Allowance => _pacing.Allowance;

        public bool IsFull => _isFull;

        public NetworkPathFigures? Measure() => null;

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
