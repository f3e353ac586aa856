namespace Pico.Agent.Forwarding;

/// <summary>
/// The open connections that have no line in the log yet, the oldest first. One that lasts must not be missing there for weeks,
/// or for ever if the agent is killed. No clock, no lock.
/// </summary>
internal sealed class LastingConnections
{
    /// <summary>A connection that has been open for this long is due for a line.</summary>
    public static readonly TimeSpan Age = TimeSpan.FromMinutes(1);

    private readonly LinkedList<(ConnectionEntry Entry, TimeSpan Due)> _waiting = [];
    private readonly Dictionary<ConnectionEntry, LinkedListNode<(ConnectionEntry, TimeSpan)>> _places = [];

    /// <summary>When the oldest is due; null if there is none.</summary>
    public TimeSpan? Due => _waiting.First?.Value.Due;

    /// <summary>The agent has connected for <paramref name="entry"/>.</summary>
    public void Add(ConnectionEntry entry, TimeSpan now) => _places[entry] = _waiting.AddLast((entry, now + Age));

    /// <summary>Forgets <paramref name="entry"/>, if it is there.</summary>
    public void Remove(ConnectionEntry entry)
    {
        if (_places.Remove(entry, out var place))
            _waiting.Remove(place);
    }

    /// <summary>Gives the oldest, and forgets it. There must be one.</summary>
    public ConnectionEntry Take()
    {
        var oldest = _waiting.First!.Value.Entry;
        Remove(oldest);
        return oldest;
    }
}
