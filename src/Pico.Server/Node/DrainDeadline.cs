namespace Pico.Server.Node;

/// <summary>
/// When a node's drain must be over: after the time that its options give, or shortly before its pod's deadline if that is earlier.
/// The node may hear of that deadline before or during the drain, and the deadline may be moved closer. Any thread.
/// </summary>
/// <remarks>
/// Kubernetes counts a shorter grace period from the pod's first deletion, so a node that has lingered for longer ends at once. The node hears of the
/// deadline by watching its pod, which needs <c>cluster.kubernetes</c>.
/// </remarks>
internal sealed class DrainDeadline(TimeProvider time) : IDisposable
{
    /// <summary>The kubelet kills the process at the pod's deadline. The node needs this long to leave the cluster and to log what it has cut.</summary>
    public static readonly TimeSpan TimeToExit = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _over = new(Timeout.InfiniteTimeSpan, time);
    private readonly CancellationTokenSource _halfOver = new(Timeout.InfiniteTimeSpan, time);
    private readonly Lock _lock = new();

    // All under _lock. The times count from the moment when the node first heard that it must stop.
    private (long Timestamp, DateTimeOffset At)? _heard;
    private (DateTimeOffset Deadline, TimeSpan GracePeriod)? _deletion;
    private TimeSpan? _began;
    private TimeSpan _ownEnd = TimeSpan.MaxValue;
    private TimeSpan _podEnd = TimeSpan.MaxValue;
    private bool _isDisposed;

    /// <summary>Fires when the drain's time is over.</summary>
    public CancellationToken Over => _over.Token;

    /// <summary>Fires halfway through the drain, but only if the pod's deadline has shortened the drain.</summary>
    public CancellationToken HalfOver => _halfOver.Token;

    /// <summary>The time until <see cref="Over"/> fires, once the drain has begun.</summary>
    public TimeSpan Left
    {
        get
        {
            lock (_lock)
                return End - Now;
        }
    }

    /// <summary>The time by which the node will have stopped. Valid once the drain has begun.</summary>
    public DateTimeOffset Until
    {
        get
        {
            lock (_lock)
                return Heard.At + Min(_ownEnd, _podEnd);
        }
    }

    private (long Timestamp, DateTimeOffset At) Heard => _heard ??= (time.GetTimestamp(), time.GetUtcNow());

    private TimeSpan Now => time.GetElapsedTime(Heard.Timestamp);

    private TimeSpan End => Min(_ownEnd, _podEnd - TimeToExit);

    /// <summary>Starts the countdown, with the configured drain time <paramref name="limit"/>.</summary>
    public void Begin(TimeSpan limit)
    {
        lock (_lock)
        {
            _began = Now;
            _ownEnd = _began.Value + limit;
            // A kubelet that was down sends SIGTERM late, and then grants the whole grace period. So restart an expired deadline from now.
            if (_deletion is { } deletion && End <= _began)
                _podEnd = _began.Value + deletion.GracePeriod;
            Arm();
        }
    }

    /// <summary>The node's pod is being deleted. True if its deadline is closer than any that was known.</summary>
    /// <param name="deadline">The pod's deadline, by the API server's clock.</param>
    /// <param name="gracePeriod">The time from the deletion to that deadline. It limits the error of a clock that is ahead or behind.</param>
    public bool Shorten(DateTimeOffset deadline, TimeSpan gracePeriod)
    {
        lock (_lock)
        {
            if (deadline >= _deletion?.Deadline)
                return false;
            _deletion = (deadline, gracePeriod);
            var byClock = deadline - Heard.At;
            _podEnd = Min(byClock > gracePeriod ? byClock : gracePeriod, Now + gracePeriod);
            Arm();
            return true;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
            _isDisposed = true;
        _over.Dispose();
        _halfOver.Dispose();
    }

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private void Arm()
    {
        if (_began is not { } began || _isDisposed)
            return;
        FireAt(_over, End);
        if (_podEnd < _ownEnd)
            FireAt(_halfOver, (began + End) / 2);
    }

    // CancelAsync, so that no callback runs under the lock.
    private void FireAt(CancellationTokenSource source, TimeSpan at)
    {
        if (at - Now is { Ticks: > 0 } left)
            source.CancelAfter(left);
        else
            _ = source.CancelAsync();
    }
}
