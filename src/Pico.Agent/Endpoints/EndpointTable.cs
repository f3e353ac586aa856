using System.Collections.ObjectModel;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Core;

namespace Pico.Agent.Endpoints;

/// <summary>
/// The endpoints that this agent serves now: those of the flags and those of the file. Readers take a snapshot; whoever must follow
/// takes <see cref="Changed"/> first, then the snapshot, then waits.
/// </summary>
internal sealed partial class EndpointTable(TimeProvider time, ILogger? logger = null) : IDisposable
{
    // A timer does not notice when the clock is set, or the machine sleeps. So it looks this often while an endpoint has a time, and only then.
    private static readonly TimeSpan ClockInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly ChangeSignal _changed = new();
    private readonly ChangeSignal _probeNeeded = new();
    private readonly Expiries _expiries = new(time); // under _lock, as the next four
    private EndpointSpec[] _specs = [];
    private ITimer? _timer;
    private bool _isDisposed;
    private bool _isClosed;
    private volatile EndpointSpec[] _expired = [];
    private volatile Dictionary<string, Endpoint> _endpoints = [];
    private volatile bool _isWithheld;

    /// <summary>How long the streams of an endpoint go on that has left, or changed its address. Default: not at all.</summary>
    public TimeSpan GracePeriod { get; init; }

    /// <summary>True in an injected sidecar, whose endpoints the controller writes.</summary>
    public bool IsSidecar { get; init; }

    /// <summary>By endpoint ID; never changed after it was given out.</summary>
    public IReadOnlyDictionary<string, Endpoint> Endpoints => _endpoints;

    /// <summary>Those whose <see cref="EndpointSpec.Until"/> has passed. They are not among <see cref="Endpoints"/>.</summary>
    public IReadOnlyList<EndpointSpec> Expired => _expired;

    /// <summary>The endpoints to register: none while they are withheld.</summary>
    public IReadOnlyDictionary<string, Endpoint> Offered => _isWithheld ? ReadOnlyDictionary<string, Endpoint>.Empty : _endpoints;

    /// <summary>Completes at the next change of the table, or of some endpoint's health.</summary>
    public Task Changed => _changed.Next;

    /// <summary>Completes when some endpoint's service next <see cref="ServiceOutage.NeedsProbe"/>.</summary>
    public Task ProbeNeeded => _probeNeeded.Next;

    /// <summary>Takes <paramref name="specs"/> (no ID twice) for the old ones. An endpoint whose spec is the same stays the same object; one that was well is taken to be
    /// so still, until its next check.</summary>
    public void Update(IEnumerable<EndpointSpec> specs)
    {
        lock (_lock)
        {
            var before = _specs;
            _specs = _isClosed ? [] : [.. specs];
            foreach (var spec in _specs)
            {
                if (AddressNotice.For(spec) is { } notice && !before.Contains(spec))
                    LogMayLackTcp(logger ?? NullLogger.Instance, notice);
                if (LoopbackNotice.ForLog(spec) is { } local && !before.Contains(spec))
                    LogLoopback(logger ?? NullLogger.Instance, local);
            }

            Rebuild();
        }

        SignalChange();
    }

    /// <summary>Removes all endpoints for good, and ends their streams at once.</summary>
    public void Close()
    {
        lock (_lock)
            _isClosed = true;
        Update([]);
    }

    /// <summary>Withholds all endpoints from the servers, or offers them again.</summary>
    public void Withhold(bool isWithheld)
    {
        _isWithheld = isWithheld;
        SignalChange();
    }

    /// <summary>Wakes those who wait for <see cref="Changed"/>.</summary>
    public void SignalChange() => _changed.Raise();

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            _timer?.Dispose();
        }
    }

    private void Rebuild()
    {
        _expiries.Update(_specs, _isClosed ? TimeSpan.Zero : GracePeriod, IsSidecar);
        var next = new Dictionary<string, Endpoint>(StringComparer.Ordinal);
        foreach (var spec in _specs)
        {
            var old = _endpoints.GetValueOrDefault(spec.Id);
            if (_expiries.LeaseOf(spec.Id) is { } lease)
                next.Add(spec.Id, old?.Spec == spec ? old : Create(spec, old, lease));
            else if (!_expired.Contains(spec))
                LogExpired(logger ?? NullLogger.Instance, spec.Id, spec.UntilText!);
        }

        _endpoints = next;
        _expired = Array.FindAll(_specs, spec => !next.ContainsKey(spec.Id));
        SetTimer();
    }

    private Endpoint Create(EndpointSpec spec, Endpoint? old, Lease lease)
    {
        var isSameService = old?.Spec.Url == spec.Url && old.Spec.Tls == spec.Tls;
        var outage = isSameService ? old!.Outage : new(time, SignalChange, _probeNeeded.Raise);
        return new(spec, old is { IsHealthy: true }, time, logger) { Lease = lease, Outage = outage };
    }

    private TimeSpan? LeftOfUntil => _expiries.NextUntil - time.GetUtcNow();

    private TimeSpan? LeftOfGrace => _expiries.FirstLeftAt is { } leftAt ? GracePeriod - time.GetElapsedTime(leftAt) : null;

    private void SetTimer()
    {
        if (_isDisposed)
            return;
        TimeSpan?[] waits = [LeftOfUntil is null ? null : ClockInterval, LeftOfUntil, LeftOfGrace];
        var wait = waits.Min() is { } left ? TimerWait.For(left) : Timeout.InfiniteTimeSpan;
        _timer ??= TimerThread.For(time).CreateTimer(_ => Expire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _timer.Change(wait, Timeout.InfiniteTimeSpan);
    }

    private void Expire()
    {
        lock (_lock)
        {
            var isDue = LeftOfUntil <= TimeSpan.Zero || LeftOfGrace <= TimeSpan.Zero;
            if (!isDue)
            {
                SetTimer();
                return;
            }

            Rebuild();
        }

        SignalChange();
    }

    [LoggerMessage(3290, LogLevel.Warning, "{Notice}")]
    private static partial void LogMayLackTcp(ILogger logger, string notice);

    [LoggerMessage(3291, LogLevel.Information, "{Notice}")]
    private static partial void LogLoopback(ILogger logger, string notice);

    [LoggerMessage(3253, LogLevel.Warning,
        "Access to {Endpoint} expired at {Until}, the time in its 'until' setting. If this machine's clock is wrong, correct it and restart the agent")]
    private static partial void LogExpired(ILogger logger, string endpoint, string until);
}
