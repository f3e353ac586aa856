namespace Pico.Tunnel.Connections;

/// <summary>
/// Keeps a node's <see cref="TunnelConnection.IsSilent"/> up to date while nothing is sent, by waking when the agent's next probe is overdue.
/// A healthy path carries nothing more for it.
/// </summary>
internal sealed class IdlePathWatch : IDisposable
{
    private readonly SilenceWatch _silence;
    private readonly ITimer _timer;

    /// <summary>Watches until it is disposed of.</summary>
    public IdlePathWatch(SilenceWatch silence, TimeProvider timers)
    {
        _silence = silence;
        _timer = timers.CreateTimer(static watch => ((IdlePathWatch)watch!).Poll(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Poll();
    }

    /// <inheritdoc/>
    public void Dispose() => _timer.Dispose();

    private void Poll() => _timer.Change(_silence.ProbeIfOverdue(), Timeout.InfiniteTimeSpan);
}
