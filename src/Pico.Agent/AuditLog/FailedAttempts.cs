namespace Pico.Agent.AuditLog;

/// <summary>
/// Delays the log lines of refused streams, so that a connection gets one line however often a node retries.
/// Attempts from one client address and port share a line, which has the last result.
/// Clients without a port cannot be told apart, so only identical failures are merged. Has no clock, and is not thread-safe.
/// </summary>
internal sealed class FailedAttempts
{
    /// <summary>How long a log line is held in case the node retries. By default, a node stops waiting for a restart sooner.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(6);

    /// <summary>If attempts keep coming, their shared log line is written after this long, and a new line begins.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromMinutes(1);

    /// <summary>Above this many held log lines, the oldest is due at once.</summary>
    public const int MaxHeld = 1024;

    private readonly Dictionary<Key, LinkedListNode<Held>> _byKey = [];
    private readonly LinkedList<Held> _held = []; // ordered by due time

    /// <summary>When <see cref="TakeDue"/> will return the next log line; null if none is held.</summary>
    public TimeSpan? Due => _held.Count > MaxHeld ? TimeSpan.Zero : _held.First?.Value.Due;

    /// <summary>Holds the log line of <paramref name="entry"/>, and merges earlier attempts into it.</summary>
    public void Add(ConnectionEntry entry, Outcome outcome, TimeSpan now)
    {
        var key = KeyOf(entry, outcome);
        var since = TakeOver(key, entry)?.Since ?? now;
        _byKey[key] = now - since >= Longest
            ? _held.AddFirst(new Held(entry, outcome, since, now))
            : _held.AddLast(new Held(entry, outcome, since, now + Pause));
    }

    /// <summary>Merges earlier attempts into <paramref name="entry"/>, which is its connection's final attempt.</summary>
    public void RecordLast(ConnectionEntry entry)
    {
        if (_held.Count > 0 && entry.IsOneCaller)
            TakeOver(KeyOf(entry, default), entry);
    }

    /// <summary>Removes and returns a log line that is due, or returns null.</summary>
    public (ConnectionEntry Entry, Outcome Outcome)? TakeDue(TimeSpan now)
    {
        if (Due is not { } due || now < due)
            return null;
        var (entry, outcome, _, _) = _held.First!.Value;
        _held.RemoveFirst();
        _byKey.Remove(KeyOf(entry, outcome));
        return (entry, outcome);
    }

    private static Key KeyOf(ConnectionEntry entry, Outcome outcome) =>
        new(entry.Endpoint, entry.Destination, entry.Caller?.ToString(), entry.Subject, entry.IsOneCaller ? null : outcome);

    private Held? TakeOver(Key key, ConnectionEntry entry)
    {
        if (!_byKey.Remove(key, out var earlier))
            return null;
        _held.Remove(earlier);
        entry.TakeOver(earlier.Value.Entry);
        return earlier.Value;
    }

    private sealed record Key(string Endpoint, string? Destination, string? Caller, string? Subject, Outcome? Outcome);

    private sealed record Held(ConnectionEntry Entry, Outcome Outcome, TimeSpan Since, TimeSpan Due);
}
