using System.Collections.Concurrent;
using Pico.Resilience;

namespace Pico.Kubernetes.Watching;

/// <summary>
/// Tells a lingering server when the watches that withdraw access have stopped working. The API server checks permissions only when a watch begins,
/// so a usual watch would hide their loss for up to eight minutes. Once the guard is on, watches are brief, and each one that lasts to its end is a proof.
/// </summary>
internal sealed class WatchGuard : IDisposable
{
    /// <summary>How long a watch lasts while the guard is on.</summary>
    public static readonly TimeSpan BriefWatch = TimeSpan.FromSeconds(20);

    /// <summary>How long a watch may go without a proof. An API server restarts within this time.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <summary>The pauses after failures while the guard is on. The usual ones could reach <see cref="Limit"/> long after the API server is back.</summary>
    public static readonly EndlessRetry Retry = KubeRetries.Watching with { Longest = TimeSpan.FromSeconds(2) };

    private readonly CancellationTokenSource _on = new();
    private readonly ConcurrentDictionary<IInformer, (string Resource, long At)> _proofs = new();

    /// <summary>A guard that is off.</summary>
    public WatchGuard() => TurnedOn = _on.Token;

    /// <summary>Fires when the guard goes on. A long watch then ends, and a brief one continues it.</summary>
    public CancellationToken TurnedOn { get; }

    /// <summary>The informer begins, or knew all changes at <paramref name="timestamp"/>.</summary>
    public void Record(IInformer informer, string resource, long timestamp) => _proofs[informer] = (resource, timestamp);

    /// <summary>Turns the guard on. Completes with the reason when some informer has given no proof for <see cref="Limit"/>.</summary>
    public async Task<string> WhenFailingAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        var began = time.GetTimestamp();
        await _on.CancelAsync();
        while (true)
        {
            var now = time.GetTimestamp(); // first: if this thread is held up, the proofs must not seem older than they are
            var (resource, provedAt) = _proofs.Values.DefaultIfEmpty((Resource: "", At: now)).MinBy(static proof => proof.At);
            var left = Limit - time.GetElapsedTime(Math.Max(provedAt, began), now);
            if (left <= TimeSpan.Zero)
                return $"its watch of {resource} in the Kubernetes API has failed for {Limit.TotalMinutes:0} minutes";
            await Task.Delay(left, time, cancellationToken);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _on.Dispose();
}
