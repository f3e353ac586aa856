using System.Threading.Tasks.Sources;

namespace Pico.Tunnel.Streams;

/// <summary>A stream's write that waits for the peer's window, or for its turn. One instance serves all of them. The tunnel's gate guards it.</summary>
/// <param name="stream">The stream, whose <see cref="TunnelStream.Pending"/> has the bytes.</param>
internal sealed class BlockedWrite(TunnelStream stream) : IValueTaskSource
{
    private ManualResetValueTaskSourceCore<bool> _source;
    private CancellationTokenRegistration _cancellation;
    private CancellationToken _token;

    /// <summary>Begins the wait.</summary>
    public ValueTask Begin(CancellationToken cancellationToken)
    {
        _source.Reset();
        _source.RunContinuationsAsynchronously = true; // a write fails with the gate held
        _token = cancellationToken;
        if (cancellationToken.CanBeCanceled)
            _cancellation = cancellationToken.UnsafeRegister(static (write, token) => ((BlockedWrite)write!).Cancel(token), this);
        return new ValueTask(this, _source.Version);
    }

    /// <summary>Stops watching for a cancellation. The caller then has to complete or fail the write.</summary>
    public void EndWait()
    {
        // Unregister does not wait for a running callback: that one finds nothing pending, or a write of another token.
        _cancellation.Unregister();
        _cancellation = default;
    }

    /// <summary>Completes the write. The caller does not hold the gate, because the writer runs before this returns.</summary>
    public void Complete()
    {
        _source.RunContinuationsAsynchronously = false;
        _source.SetResult(true);
    }

    /// <summary>Fails the write.</summary>
    public void Fail(Exception failure) => _source.SetException(failure);

    void IValueTaskSource.GetResult(short token) => _source.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _source.GetStatus(token);

    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _source.OnCompleted(continuation, state, token, flags);

    private void Cancel(CancellationToken token)
    {
        lock (stream.Tunnel.Sender.Gate)
        {
            // A callback that was late for its own write must not cancel the next.
            if (stream.Pending.IsEmpty || token != _token)
                return;
            stream.Pending = default;
            _cancellation = default;
            Fail(new OperationCanceledException(token));
        }
    }
}
