namespace Pico.Server.Proxy.General.H2c;

/// <summary>
/// Doubles the pause between further connections that another server relays and the service refuses. That server cannot tell them from first
/// connections, and ejects its upstream for each refusal. Thread-safe.
/// </summary>
/// <remarks>A success does not end the doubling: a service that takes three connections accepts two more after each pause, and then refuses again.</remarks>
/// <param name="time">The clock.</param>
internal sealed class RelayedRefusals(TimeProvider time)
{
    private static readonly TimeSpan MaxPause = TimeSpan.FromMinutes(5);

    /// <summary>After this long without a refusal, the next one counts as the first.</summary>
    private static readonly TimeSpan Memory = 2 * MaxPause;

    private volatile Refusal? _last;

    /// <summary>True while no further connection is to be opened.</summary>
    public bool IsPaused => _last is { } last && time.GetElapsedTime(last.At) < last.Pause;

    /// <summary>Begins a pause. Attempts that began together count once.</summary>
    public void Record()
    {
        if (IsPaused)
            return;
        var pause = _last is { } last && time.GetElapsedTime(last.At) < Memory ? 2 * last.Pause : FurtherConnections.PauseAfterFailure;
        _last = new(time.GetTimestamp(), pause < MaxPause ? pause : MaxPause);
    }

    private sealed record Refusal(long At, TimeSpan Pause);
}
