using System.Collections.Concurrent;
using Pico.Core;
using Pico.Resilience;

namespace Pico.Kubernetes.Watching;

/// <summary>
/// Tells a lingering server when the Kubernetes watches that deliver revocations have stopped working.
/// The API server checks permissions only when a watch begins, so each completed watch proves that its informer still works.
/// Once the guard is on, watches are brief, which leaves most of <see cref="Limit"/> for an outage.
/// </summary>
internal sealed class WatchGuard : IDisposable
{
    /// <summary>How long a watch lasts while the guard is on.</summary>
    public static readonly TimeSpan BriefWatch = TimeSpan.FromSeconds(20);

    /// <summary>How long an informer may go without proving that it works. An API server restarts within this time.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <summary>The backoff while the guard is on. The normal backoff could delay a retry past <see cref="Limit"/> although the API server is back.</summary>
    public static readonly EndlessRetry Retry = KubeRetries.Watching with { Longest = TimeSpan.FromSeconds(2) };

    private readonly CancellationTokenSource _on = new();
    private readonly ConcurrentDictionary<IInformer, (string Resource, long At)> _proofs = new();

    /// <summary>Creates the guard, initially off.</summary>
    public WatchGuard() => TurnedOn = _on.Token;

    /// <summary>Fires when the guard is turned on. Informers then replace their long watches with short ones.</summary>
    public CancellationToken TurnedOn { get; }

    /// <summary>Records that the informer started, or was up to date, at <paramref name="timestamp"/>.</summary>
    public void Record(IInformer informer, string resource, long timestamp) => _proofs[informer] = (resource, timestamp);

    /// <summary>Turns the guard on. Completes with the reason when some informer has not been confirmed up to date for <see cref="Limit"/>.</summary>
    public async Task<string> WhenFailingAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        var began = time.GetTimestamp();
        await _on.CancelAsync();
        while (true)
        {
            var now = time.GetTimestamp(); // read before the proofs, so that a stall of this thread cannot make them look older
            var (resource, provedAt) = _proofs.Values.DefaultIfEmpty((Resource: "", At: now)).MinBy(static proof => proof.At);
            var left = Limit - time.GetElapsedTime(Math.Max(provedAt, began), now);
            if (left <= TimeSpan.Zero)
                return $"its watch of {resource} in the Kubernetes API has been failing for {Limit.TotalMinutes:0} minutes";
            await Task.Delay(TimerWait.For(left), time, cancellationToken);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _on.Dispose();
}
