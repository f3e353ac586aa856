using System.Diagnostics;
using Pico.Core.Tasks;
using Pico.Server.Upstreams;
using Pico.Server.Upstreams.Metrics;
using Pico.Server.Upstreams.Opening;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// Opens an upstream's connections beside a clogged one. Calls can do without them, so a failure says nothing about the service, and calls wait only
/// briefly. A connection that takes longer serves the calls that follow.
/// </summary>
internal sealed class FurtherConnections(Upstream upstream, ServerMetrics metrics, TimeProvider time)
{
    /// <summary>For how long none is opened after a failure.</summary>
    public static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(10);

    /// <summary>How long agent and service together may take to answer.</summary>
    private static readonly TimeSpan OpenTimeout = TimeSpan.FromSeconds(3);

    /// <summary>How long a connection waits for its first call. Go's servers close it after 2 s.</summary>
    private static readonly TimeSpan MaxUnused = TimeSpan.FromSeconds(1);

    private readonly Attempt?[] _attempts = new Attempt?[ClogRules.MaxLanes]; // for each lane: the one that no call has taken yet
    private readonly RelayedRefusals _refusals = new(time);
    private long _failedAt; // 0 unless the last attempt has failed

    /// <summary>True for a while after a failure.</summary>
    public bool IsPaused => HasJustFailed || _refusals.IsPaused;

    private bool HasJustFailed => Volatile.Read(ref _failedAt) is not 0 and var failedAt && time.GetElapsedTime(failedAt) < PauseAfterFailure;

    /// <summary>
    /// Returns a connection for a <see cref="GreetedStream"/>, or throws <see cref="StreamNotOpenedException"/>. One caller at a time for each lane.
    /// </summary>
    public async Task<TunnelStream> TakeAsync(int lane, TimeSpan patience, ActivityContext trace)
    {
        var attempt = Volatile.Read(ref _attempts[lane]) ?? Begin(lane, trace);
        // After a failure, the next attempt probably fails too. So no call waits for it.
        var left = Volatile.Read(ref _failedAt) == 0 ? patience - time.GetElapsedTime(attempt.BeganAt) : TimeSpan.Zero;
        if (left > TimeSpan.Zero)
            await ((Task)attempt.Opening).WaitAsync(left, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!attempt.Opening.IsCompleted || !TryRemove(lane, attempt))
            throw NotOpened();

        var stream = await attempt.Opening ?? throw NotOpened();
        if (!stream.IsInputClosed)
            return stream;
        await FailAsync(stream);
        throw NotOpened();
    }

    private static StreamNotOpenedException NotOpened() => new(new(StreamError.TooManyStreams, "The agent or the service accepts no further connection."));

    private Attempt Begin(int lane, ActivityContext trace)
    {
        if (IsPaused)
            throw NotOpened();
        var attempt = new Attempt(time.GetTimestamp(), OpenAsync(trace));
        Volatile.Write(ref _attempts[lane], attempt);
        BackgroundTask.Watch(CloseIfUnusedAsync(lane, attempt), "closing an unused HTTP/2 connection");
        return attempt;
    }

    private bool TryRemove(int lane, Attempt attempt) => ReferenceEquals(Interlocked.CompareExchange(ref _attempts[lane], null, attempt), attempt);

    private async Task<TunnelStream?> OpenAsync(ActivityContext trace)
    {
        using var timeout = new CancellationTokenSource(OpenTimeout, time);
        TunnelStream? stream = null;
        try
        {
            stream = await upstream.OpenAsync(client: null, trace, timeout.Token);
            metrics.StreamOpened();
            stream.Traffic = metrics.TrafficOf(upstream.EndpointId);
            if (await GreetedStream.TryGreetAsync(stream, timeout.Token))
            {
                Volatile.Write(ref _failedAt, 0);
                return stream;
            }
        }
        catch (Exception e) when (e is StreamException or OperationCanceledException)
        {
            // The first connection tells whether the service is there.
            if (IsRelayedRefusal(e))
                _refusals.Record();
        }

        await FailAsync(stream);
        return null;
    }

    private bool IsRelayedRefusal(Exception failure) =>
        upstream.Proximity != Proximity.Here && failure is StreamException { Error: StreamError.ServiceUnreachable or StreamError.ServiceTimeout };

    private ValueTask FailAsync(TunnelStream? stream)
    {
        Volatile.Write(ref _failedAt, time.GetTimestamp());
        return stream?.DisposeAsync() ?? ValueTask.CompletedTask;
    }

    private async Task CloseIfUnusedAsync(int lane, Attempt attempt)
    {
        var stream = await attempt.Opening;
        await Task.Delay(MaxUnused, time);
        if (TryRemove(lane, attempt) && stream is not null)
            await stream.DisposeAsync();
    }

    private sealed record Attempt(long BeganAt, Task<TunnelStream?> Opening);
}
