namespace Pico.Agent.Tunnels;

internal sealed partial class TunnelSet
{
    private volatile Exception? _lastFailure;

    /// <summary>Raised after a tunnel has opened, failed or ended, and after each pass of a registrar. A handler returns at once, and does not throw.</summary>
    public event Action? Changed;

    /// <summary>Why the last connection attempt failed, or the last tunnel was lost; null if neither has happened.</summary>
    public Exception? LastFailure => _lastFailure;

    /// <summary>Records why a slot has no tunnel.</summary>
    public void RecordFailure(Exception failure)
    {
        _lastFailure = failure;
        RaiseChanged();
    }

    private void RaiseChanged() => Changed?.Invoke();
}
