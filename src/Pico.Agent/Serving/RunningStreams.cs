using Pico.Core;

namespace Pico.Agent.Serving;

/// <summary>What an agent that stops needs to know of a stream.</summary>
/// <param name="RegistrationId">The registration that it was opened for.</param>
/// <param name="IsLong">It has no end of its own: a TCP stream, an upgraded connection or an event stream.</param>
/// <param name="IsTcp">It belongs to a TCP endpoint.</param>
internal readonly record struct StreamKind(uint RegistrationId, bool IsLong, bool IsTcp = false);

/// <summary>
/// Counts streams, those of one tunnel or of all, that still move bytes to or from a service. A stream may be over on the tunnel while its last bytes are on their
/// way to a slow service: an agent that leaves waits for those too.
/// </summary>
internal sealed class RunningStreams
{
    private readonly Lock _lock = new();
    private readonly Dictionary<StreamKind, int> _byKind = []; // under _lock
    private readonly ChangeSignal _kindEnded = new();
    private int _count; // under _lock

    /// <summary>How many there are.</summary>
    public int Count
    {
        get
        {
            lock (_lock)
                return _count;
        }
    }

    /// <summary>The kinds of which there are some.</summary>
    public StreamKind[] Kinds
    {
        get
        {
            lock (_lock)
                return [.. _byKind.Keys];
        }
    }

    /// <summary>Completes when the last stream of some kind ends. Take it before reading <see cref="Kinds"/>.</summary>
    public Task KindEnded => _kindEnded.Next;

    /// <summary>Counts one in; every call is paired with one of <see cref="End"/>.</summary>
    public void Begin(StreamKind kind = default)
    {
        lock (_lock)
        {
            _count++;
            _byKind[kind] = _byKind.GetValueOrDefault(kind) + 1;
        }
    }

    /// <summary>Counts one out.</summary>
    public void End(StreamKind kind = default)
    {
        lock (_lock)
        {
            _count--;
            if (--_byKind[kind] > 0)
                return;
            _byKind.Remove(kind);
            _kindEnded.Raise();
        }
    }

    /// <summary>Completes when there are none, at once if there are none.</summary>
    public Task WhenNoneAsync(CancellationToken cancellationToken) => WhenNoneAsync(static _ => true, cancellationToken);

    /// <summary>Completes when there are none of the kinds that <paramref name="counts"/> selects.</summary>
    public Task WhenNoneAsync(Predicate<StreamKind> counts, CancellationToken cancellationToken) =>
        _kindEnded.WaitUntilAsync(() => !Array.Exists(Kinds, counts), cancellationToken);
}
