using Pico.Server.Admin.Fleet;

namespace Pico.Server.Admin.Streaming;

/// <summary>
/// Decides when an event stream polls its resource again. A fleet change ends the pause early, so a lost agent shows at once.
/// While the fleet changes constantly, pauses are not shortened.
/// </summary>
internal sealed class StreamPacer(FleetChanges changes, TimeProvider time)
{
    /// <summary>How many consecutive pauses may end early. A lost agent can cause two changes, one local and one through gossip.</summary>
    public const int MaxEarly = 2;

    /// <summary>Changes within this time are batched into one message.</summary>
    public static readonly TimeSpan Coalescing = TimeSpan.FromMilliseconds(100);

    private Task _next = Task.CompletedTask;
    private long _nextAfter;
    private long _seen = changes.Count;
    private int _early;

    /// <summary>Waits for <paramref name="pause"/>, or for a change since the last wait.</summary>
    public async Task WaitAsync(TimeSpan pause, CancellationToken cancellationToken)
    {
        // Renew _next once the fleet has changed. Compare the change count too, because _next may complete late.
        if (_next.IsCompleted || _nextAfter != changes.Count)
            (_nextAfter, _next) = (changes.Count, changes.NextAsync(cancellationToken));
        var mayEndEarly = _early < MaxEarly;
        if (!mayEndEarly)
            await Task.Delay(pause, time, cancellationToken);
        else if (changes.Count == _seen)
            await _next.WaitAsync(pause, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();

        if (changes.Count == _seen)
        {
            _early = 0;
            return;
        }

        if (mayEndEarly)
        {
            _early++;
            await Task.Delay(Coalescing, time, cancellationToken);
        }

        _seen = changes.Count;
    }
}
