using System.Buffers;
using System.IO.Pipelines;
using Pico.Server.Errors;
using Pico.Server.Limits.Memory;
using Pico.Server.Observing;
using Pico.Server.Upstreams.Access;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Splicing;
using Pico.Tunnel.Transports;

namespace Pico.Server.Proxy.Connections;

/// <summary>
/// The client's end of a splice after an HTTP upgrade, on the lean or general path. The client's half-close is passed on.
/// The service's half-close ends the connection once its data is delivered, because the client's connection cannot be half-closed from here.
/// </summary>
/// <param name="input">What the client sends.</param>
/// <param name="stream">The stream to the service.</param>
internal sealed class UpgradedClient(PipeReader input, TunnelStream stream) : ISpliceEnd
{
    private readonly TaskCompletionSource _broken = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationTokenRegistration _cancellation;
    private int _isOver;

    /// <summary>Sends to the client, and throws if the client is gone.</summary>
    public required Func<ReadOnlySequence<byte>, ValueTask> Send { get; init; }

    /// <summary>Called when the client's bytes arrive or are forwarded, so that the owner can reset its idle time-out.</summary>
    public required Action OnProgress { get; init; }

    /// <summary>Called with the running splice when the stream has broken. It has to limit the wait for a client that does not read.</summary>
    public required Action<Task> OnStreamBroken { get; init; }

    /// <summary>Watches the client's socket, if one is available.</summary>
    public SocketWatch? Watch { get; init; }

    /// <summary>Checks the client's EOF. Null if the input is a stream of HTTP/2 or of a tunnel, whose end is explicit.</summary>
    public required TransportEof? Eof { get; init; }

    /// <summary>Watches the client's access; null if that cannot be withdrawn.</summary>
    public required StreamWatch? Permission { get; init; }

    /// <summary>Ends the connection.</summary>
    public CancellationToken Cancelled { get; init; }

    /// <summary>Fires before <see cref="Cancelled"/> if the cause is that the client is gone.</summary>
    public CancellationToken Disconnected { get; init; }

    /// <inheritdoc/>
    public StreamError Error =>
        Disconnected.IsCancellationRequested ? StreamError.ServiceReset
        : Cancelled.IsCancellationRequested ? StreamError.Cancelled
        : StreamError.None;

    /// <inheritdoc/>
    public int MaxWrite => TransportMemory.LimitPiece(ExchangeRules.MaxPiece);

    /// <summary>Passes bytes until the service has ended, or one side has broken. Never throws.</summary>
    public async Task<ProxyError> RunAsync(ConnectionWork? work, RequestWatch? watch, TimeProvider time)
    {
        using var last = work?.LastBytes.Add(() => stream is { IsInputClosed: true, Error: StreamError.None });
        var pair = new EndPair(this, stream, time) { IsWithdrawn = () => Permission?.FindCause() is not (null or EndCause.None) };
        var splicing = StreamSplice.RunAsync(pair, CancellationToken.None);
        if (await Task.WhenAny(splicing, _broken.Task) != splicing && !pair.HasServiceEnded)
            OnStreamBroken(splicing);
        await splicing;
        await _cancellation.DisposeAsync();
        watch?.AddIn(pair.Bytes.There);
        watch?.AddOut(pair.Bytes.Back);
        return pair.HasServiceEnded ? ProxyError.None : pair.HasClientBroken ? ProxyError.ClientGone : ProxyError.UpstreamUnreachable;
    }

    /// <inheritdoc/>
    public ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        Volatile.Read(ref _isOver) == 0 ? input.ReadAsync(cancellationToken) : ValueTask.FromCanceled<ReadResult>(new(canceled: true));

    /// <inheritdoc/>
    public void Advance(in ReadOnlySequence<byte> taken)
    {
        if (!taken.IsEmpty)
            OnProgress();
        input.AdvanceTo(taken.End);
    }

    /// <inheritdoc/>
    public ValueTask<Exception?> FindBreakAsync() => new(Eof?.FindHiddenReset());

    /// <inheritdoc/>
    public ValueTask WriteAsync(ReadOnlySequence<byte> data) => Send(data);

    /// <inheritdoc/>
    public void CompleteOutput() => stream.Abort(StreamError.Cancelled);

    /// <inheritdoc/>
    /// <remarks>This only stops the reads. The owner closes the connection, as after any response.</remarks>
    public void Abort(StreamError error)
    {
        if (Interlocked.Exchange(ref _isOver, 1) == 0)
            input.CancelPendingRead();
        _broken.TrySetResult();
    }

    /// <inheritdoc/>
    public void OnBroken(Action<object?> callback, object? state) => _cancellation = Cancelled.UnsafeRegister(callback, state);

    /// <inheritdoc/>
    public SocketWatch.ReaderWait BeginWait()
    {
        OnProgress();
        return Watch?.BeginWait() ?? default;
    }

    /// <inheritdoc/>
    public Task WhenTakenAsync(Task writing)
    {
        _broken.TrySetResult();
        return writing;
    }
}
