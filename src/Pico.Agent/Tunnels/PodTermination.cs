using Pico.Agent.Forwarding;
using Pico.Options;

namespace Pico.Agent.Tunnels;

/// <summary>
/// Keeps a sidecar's streams open while its application shuts down, so that the application ends them itself, as it would behind a Service.
/// <code>
///   1 the drain begins ─▶ 2 the hooks return, and the application gets SIGTERM ─▶ 3 it has exited, or time is up: cut what is left
/// </code>
/// Step 2 is the moment at which any other agent cuts its streams.
/// </summary>
internal sealed class PodTermination(SidecarShutdown shutdown, TimeProvider time) : IDisposable
{
    /// <summary>The time for the application's last bytes to leave the pod.</summary>
    private static readonly TimeSpan FlushTime = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _cut = new();
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// The connections on which the application can still send; null for a native sidecar. A plain container is not told when the application
    /// exits. Without this count, a client that ignores the close, as an idle pool does, would hold the pod for its whole grace period.
    /// </summary>
    public RunningStreams? ApplicationConnections { get; } = shutdown.IsNative ? null : new();

    /// <summary>Completes when the preStop hooks must return.</summary>
    public Task Released => _released.Task;

    /// <summary>Cancelled when the remaining streams must be cut.</summary>
    public CancellationToken Cut => _cut.Token;

    /// <summary>Lets the hooks return.</summary>
    public void Release() => _released.TrySetResult();

    /// <summary>Follows the pod's termination.</summary>
    /// <param name="draining">Completes when the drain begins.</param>
    /// <param name="signal">Cancelled by SIGTERM.</param>
    /// <param name="cancellationToken">Cancelled when the agent has stopped.</param>
    public async Task RunAsync(Task draining, CancellationToken signal, CancellationToken cancellationToken)
    {
        await draining; // 1
        var exited = ApplicationConnections is { } open ? WhenClosedAsync(open, cancellationToken) : WhenSignalledAsync(signal, cancellationToken);
        var ended = Task.WhenAll(Released, exited); // 2
        await ended.WaitAsync(shutdown.StreamGrace, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _cut.CancelAsync(); // 3
    }

    /// <inheritdoc/>
    public void Dispose() => _cut.Dispose();

    private async Task WhenSignalledAsync(CancellationToken signal, CancellationToken cancellationToken)
    {
        await Task.Delay(Timeout.InfiniteTimeSpan, time, signal).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(FlushTime, time, cancellationToken);
    }

    private async Task WhenClosedAsync(RunningStreams open, CancellationToken cancellationToken)
    {
        await Released.WaitAsync(cancellationToken); // until then, new connections can still arrive
        if (open.Count == 0)
            return;
        await open.WhenNoneAsync(cancellationToken);
        await Task.Delay(FlushTime, time, cancellationToken);
    }
}
