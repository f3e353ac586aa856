namespace Pico.Agent.AuditLog;

/// <summary>
/// Tracks the open connections that have no log line yet, oldest first.
/// Otherwise a long-lived connection would go unlogged for weeks, or forever if the agent is killed. Has no clock or lock.
/// </summary>
internal sealed class LastingConnections
{
    /// <summary>A connection that has been open for this long is due for a line in the connection log.</summary>
    public static readonly TimeSpan Age = TimeSpan.FromMinutes(1);

    private readonly LinkedList<(ConnectionEntry Entry, TimeSpan Due)> _waiting = [];
    private readonly Dictionary<ConnectionEntry, LinkedListNode<(ConnectionEntry, TimeSpan)>> _places = [];

    /// <summary>When the oldest connection is due for its log line; null if there is none.</summary>
    public TimeSpan? Due => _waiting.First?.Value.Due;

    /// <summary>Starts tracking <paramref name="entry"/>, which has just connected.</summary>
    public void Add(ConnectionEntry entry, TimeSpan now) => _places[entry] = _waiting.AddLast((entry, now + Age));

    public void Remove(ConnectionEntry entry)
    {
        if (_places.Remove(entry, out var place))
            _waiting.Remove(place);
    }

    /// <summary>Removes and returns the oldest entry, which must exist.</summary>
    public ConnectionEntry Take()
    {
        var oldest = _waiting.First!.Value.Entry;
        Remove(oldest);
        return oldest;
    }
}
