namespace Pico.Agent.Tunnels;

internal sealed partial class TunnelSet
{
    private volatile Exception? _lastFailure;

    /// <summary>
    /// Raised after a tunnel has opened, failed or ended, and after each round of endpoint registration. A handler must not block or throw.
    /// </summary>
    public event Action? Changed;

    /// <summary>Why the last connection attempt failed, or the last tunnel was lost; null if neither has happened.</summary>
    public Exception? LastFailure => _lastFailure;

    /// <summary>Records why one of the agent's tunnels could not be opened or was lost.</summary>
    public void RecordFailure(Exception failure)
    {
        _lastFailure = failure;
        RaiseChanged();
    }

    private void RaiseChanged() => Changed?.Invoke();
}
