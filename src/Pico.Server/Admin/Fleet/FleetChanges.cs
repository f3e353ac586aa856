using Pico.Options;

namespace Pico.Server.Admin.Fleet;

/// <summary>Wakes those who follow this node's ports and customers. Any thread; raising it runs none of their code.</summary>
internal sealed class FleetChanges
{
    private readonly ChangeSignal _signal = new();
    private long _count;

    /// <summary>How many changes there were.</summary>
    public long Count => Interlocked.Read(ref _count);

    /// <summary>Something has changed.</summary>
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
