using Pico.Core;
using Pico.Tunnel.Protocol;
using Pico.Tunnel.Sessions;
using Pico.Tunnel.Streams;

namespace Pico.Agent.ClientPorts.Targets;

/// <summary>What became of the last connection at an address of <c>PORT=*</c>. Its client sees only a reset, and can ask for the reason. Any thread.</summary>
internal sealed class PortOutcome
{
    /// <summary>The longest wait for a broken connection to finish. It takes longer only if its client reads the last bytes slowly.</summary>
    private static readonly TimeSpan LongestEnd = TimeSpan.FromSeconds(2);

    /// <summary>A session without a route to its agent is reported as hanging after this long. In a rolling update, sessions resume much sooner.</summary>
    private static readonly TimeSpan UsualSearch = TimeSpan.FromSeconds(5);

    private readonly Lock _lock = new();
    private readonly HashSet<IByteStream> _open = []; // under _lock
    private readonly ChangeSignal _ended = new();
    private (string? Reason, long At) _failure = (null, long.MinValue); // under _lock
    private long _lastSuccessBegan = long.MinValue; // under _lock

    /// <summary>Records that a connection reached its service. Call <see cref="RecordEnd"/> last, after recording any failure.</summary>
    /// <param name="stream">Its stream.</param>
    /// <param name="began">The timestamp of its start. Only older failures are cleared, because a refusal comes back sooner than a success.</param>
    public void RecordOpen(IByteStream stream, long began)
    {
        lock (_lock)
        {
            _open.Add(stream);
            _lastSuccessBegan = Math.Max(_lastSuccessBegan, began);
        }
    }

    /// <summary>A connection was refused or cut. Record a refusal before the client is reset.</summary>
    /// <param name="reason">Why it has happened.</param>
    /// <param name="at">The timestamp of the failure itself. By the time a cut is recorded, its client may have reconnected.</param>
    public void RecordFailure(string reason, long at)
    {
        lock (_lock)
            _failure = at >= _failure.At ? (reason, at) : _failure;
    }

    /// <summary>Removes a stream that <see cref="RecordOpen"/> added.</summary>
    public void RecordEnd(IByteStream stream)
    {
        lock (_lock)
            _open.Remove(stream);
        _ended.Raise();
    }

    /// <summary>Why the last connection was refused or cut, or why open ones hang; null if all is well.</summary>
    public async Task<string?> FindFailureAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        // A client learns of a cut before its reason is recorded, and may ask at once. So wait for broken connections to finish first.
        IByteStream[] broken;
        lock (_lock)
            broken = [.. _open.Where(stream => stream.Error != StreamError.None)];
        if (broken.Length == 0)
            return FindFailure(time);
        using var timeout = new CancellationTokenSource(LongestEnd, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        await _ended.WaitUntilAsync(() => HaveEnded(broken), either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return FindFailure(time);
    }

    private string? FindFailure(TimeProvider time)
    {
        Session[] sessions;
        long lastSuccess;
        lock (_lock)
        {
            if (_failure.Reason is not null && _failure.At >= _lastSuccessBegan)
                return _failure.Reason;
            (sessions, lastSuccess) = ([.. _open.OfType<Session>()], _lastSuccessBegan);
        }

        return Array.Exists(sessions, Hangs) ? "open connections cannot reach their agent: it is not responding, or no server has a route to it" : null;

        bool Hangs(Session session) => session.NoWaySince is { } since && since >= lastSuccess && time.GetElapsedTime(since) >= UsualSearch;
    }

    private bool HaveEnded(IByteStream[] streams)
    {
        lock (_lock)
            return !_open.Overlaps(streams);
    }
}
