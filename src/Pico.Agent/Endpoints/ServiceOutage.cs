using Pico.Options;

namespace Pico.Agent.Endpoints;

/// <summary>
/// What the controller's checks have found out about a service, for the servers' status. Servers learn of a service only through clients otherwise.
/// Thread-safe.
/// </summary>
/// <param name="time">The clock.</param>
/// <param name="changed">Called when the endpoint must be registered again.</param>
internal sealed class ServiceOutage(TimeProvider time, Action? changed = null)
{
    /// <summary>Servers take a reported failure for current, so it ends when the checks have stopped for this long.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();

    // Written under _lock.
    private volatile bool _hasClientFailed; // and nothing has reached the service since
    private volatile string? _detail;
    private volatile int _recoveries;
    private ITimer? _expiry;

    /// <summary>The service's address and error while checks confirm an outage; otherwise null.</summary>
    public string? Detail => _detail;

    /// <summary>How often a check has passed after a client's failure. That needs a new registration, since servers keep the failure with the old.</summary>
    public int Recoveries => _recoveries;

    /// <summary>Records that the agent could not connect for a client.</summary>
    public void RecordClientFailure()
    {
        lock (_lock)
            _hasClientFailed = true;
    }

    /// <summary>Records that the agent has connected for a client, which that client's server sees by itself.</summary>
    public void RecordClientSuccess()
    {
        if (!_hasClientFailed && _detail is null)
            return;
        lock (_lock)
            _hasClientFailed = false;
        Report(null);
    }

    /// <summary>Records a check's result.</summary>
    /// <param name="failure">Null if it reached the service.</param>
    /// <param name="isOverdue">True if the service has had its time to start. Until then a failure counts only after a client's.</param>
    public void RecordCheck(string? failure, bool isOverdue)
    {
        bool hasRecovered;
        lock (_lock)
        {
            hasRecovered = failure is null && _hasClientFailed;
            if (hasRecovered)
            {
                _hasClientFailed = false;
                _recoveries++;
            }
        }

        Report(isOverdue || _hasClientFailed ? failure : null, hasRecovered);
    }

    private void Report(string? failure, bool hasRecovered = false)
    {
        lock (_lock)
        {
            _expiry?.Dispose();
            _expiry = failure is null ? null : TimerThread.For(time).CreateTimer(_ => Report(null), null, Lifetime, Timeout.InfiniteTimeSpan);
            var isKnown = failure is null ? _detail is null : _detail is not null;
            if (isKnown && !hasRecovered)
                return;
            _detail = failure;
        }

        changed?.Invoke();
    }
}
