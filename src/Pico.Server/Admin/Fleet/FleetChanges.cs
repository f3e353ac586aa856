using Pico.Core;

namespace Pico.Server.Admin.Fleet;

/// <summary>Signals changes of this node's ports and customers. Thread-safe, and never runs a waiter's code inline.</summary>
internal sealed class FleetChanges
{
    private readonly ChangeSignal _signal = new();
    private long _count;

    /// <summary>How many changes there were.</summary>
    public long Count => Interlocked.Read(ref _count);

    public void Raise()
    {
        Interlocked.Increment(ref _count);
        _signal.Raise();
    }

    /// <summary>Completes at the next change. Call it before reading the state, so that no change is missed.</summary>
    public Task NextAsync(CancellationToken cancellationToken)
    {
        var seen = Count;
        return _signal.WaitUntilAsync(() => Count != seen, cancellationToken);
    }
}
