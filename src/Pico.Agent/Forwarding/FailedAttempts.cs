namespace Pico.Agent.Forwarding;

/// <summary>
/// Holds back the lines of refused streams, so that one connection gets one line however often a node tries. No clock, no lock.
/// A caller with a port is one connection: all its attempts share a line, which has the result of the last.
/// Other callers cannot be told apart, so only their equal failures share a line.
/// </summary>
internal sealed class FailedAttempts
{
    /// <summary>A line waits this long for another attempt. That is longer than a node waits for a restart by default.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(6);

    /// <summary>Attempts that go on and on get a line after this long, and then the next.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromMinutes(1);

    /// <summary>With more lines held, the one that has waited longest is due.</summary>
    public const int MaxHeld = 1024;

    private readonly Dictionary<Key, LinkedListNode<Held>> _byKey = [];
    private readonly LinkedList<Held> _held = []; // who is due first comes first

    /// <summary>When <see cref="TakeDue"/> gives the next line; null if none is held.</summary>
    public TimeSpan? Due => _held.Count > MaxHeld ? TimeSpan.Zero : _held.First?.Value.Due;

    /// <summary>Holds the line of <paramref name="entry"/>, which takes over that of the earlier attempts.</summary>
    public void Add(ConnectionEntry entry, Outcome outcome, TimeSpan now)
    {
        var key = KeyOf(entry, outcome);
        var since = TakeOver(key, entry)?.Since ?? now;
        _byKey[key] = now - since >= Longest
            ? _held.AddFirst(new Held(entry, outcome, since, now))
            : _held.AddLast(new Held(entry, outcome, since, now + Pause));
    }

    /// <summary>The attempt of <paramref name="entry"/> is the last of its connection. Its line takes over the earlier ones.</summary>
    public void RecordLast(ConnectionEntry entry)
    {
        if (_held.Count > 0 && entry.IsOneCaller)
            TakeOver(KeyOf(entry, default), entry);
    }

    /// <summary>Gives a line that waits no longer; null if there is none.</summary>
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
