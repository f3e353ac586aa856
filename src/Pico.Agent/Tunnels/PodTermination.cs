using System.Net;
using Pico.Agent.Serving;
using Pico.Core;

namespace Pico.Agent.Tunnels;

/// <summary>
/// Keeps a sidecar's streams open while its application shuts down, so that the application ends them itself, as it would behind a Service.
/// <code>
///   1 the drain begins ─▶ 2 the hooks return, and the application gets SIGTERM ─▶ 3 its last bytes have left, or time is up: cut the rest
/// </code>
/// Step 2 is the moment at which any other agent cuts its streams.
/// </summary>
internal sealed class PodTermination(SidecarShutdown shutdown, IPAddress[] podAddresses, ForwardingStatistics traffic, TimeProvider time) : IDisposable
{
    /// <summary>How long streams to a service that still runs, in the pod or on another host, continue after the application has exited.</summary>
    private static readonly TimeSpan FlushTime = TimeSpan.FromSeconds(1);

    /// <summary>If no byte has moved for this long, the remaining clients are not reading. A slow reader grants credit less than twice a second.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(2);

    /// <summary>A stalled transfer raises no event, so transfers are polled while the pod terminates.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _cut = new();
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<IPEndPoint, long> _sentAt = []; // when each service's bytes last moved; only the polling loop uses it

    /// <summary>The connections to the application, which show whose last bytes are still on their way.</summary>
    public ApplicationConnections Application { get; } = new(podAddresses);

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
        var flushed = WhenFlushedAsync(signal, cancellationToken); // 2
        await flushed.WaitAsync(shutdown.StreamGrace, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _cut.CancelAsync(); // 3
    }

    /// <inheritdoc/>
    public void Dispose() => _cut.Dispose();

    private async Task WhenFlushedAsync(CancellationToken signal, CancellationToken cancellationToken)
    {
        var (bytes, movedAt) = (traffic.FromService, time.GetTimestamp());
        long? exitedAt = null;
        while (!_cut.IsCancellationRequested)
        {
            // SIGTERM ends the wait early.
            var wake = signal.IsCancellationRequested ? cancellationToken : signal;
            await Task.Delay(PollInterval, time, wake).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
            if (traffic.FromService != bytes)
                (bytes, movedAt) = (traffic.FromService, time.GetTimestamp());
            foreach (var service in Application.TakeSenders())
                _sentAt[service] = time.GetTimestamp();

            // A sidecar container gets SIGTERM when the application has exited.
            if (!signal.IsCancellationRequested)
                continue;
            if (exitedAt is not { } since)
                exitedAt = time.GetTimestamp(); // bytes that it has only just written show at the next poll
            else if (Released.IsCompleted && IsFlushOver(since, movedAt))
                return;
        }
    }

    private bool IsFlushOver(long exitedAt, long movedAt)
    {
        if (IsQuietSince(movedAt))
            return true;
        return time.GetElapsedTime(exitedAt) >= FlushTime && !AreLastBytesFlowing();
    }

    // What an exited service has left in the kernel is finite. A service that still runs could send forever.
    private bool AreLastBytesFlowing()
    {
        var senders = _sentAt.Keys.Where(service => !IsQuietSince(_sentAt[service])).ToArray();
        return senders.Length > 0 && ApplicationConnections.FindRunning(senders)?.Length != senders.Length;
    }

    private bool IsQuietSince(long movedAt) => time.GetElapsedTime(movedAt) >= QuietTime;
}
