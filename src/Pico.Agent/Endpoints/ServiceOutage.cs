using Pico.Core;

namespace Pico.Agent.Endpoints;

/// <summary>What registrations say of a service. When it changes, the endpoint is registered again.</summary>
/// <param name="Failure">The service's address and error during a confirmed outage; otherwise null.</param>
/// <param name="Recoveries">Counts the recoveries. Each needs a new registration, because servers keep a failure with the old one.</param>
internal sealed record ServiceReport(string? Failure, int Recoveries);

/// <summary>
/// Whether a service accepts connections, from clients' connects, the agent's probes and the controller's checks. Thread-safe.
/// <code>
///   working ─a client fails─▶ in doubt ─a probe or check fails─▶ down (reported at once)
///   in doubt ─reached─▶ working (reported once no client has failed for a quiet time)
///   down ─reached─▶ working (reported at once)
/// </code>
/// </summary>
/// <remarks>Each recovery costs a registration on every tunnel, and gossip. So a service that only drops some connections must cause few.</remarks>
/// <param name="time">The clock.</param>
/// <param name="changed">Called when <see cref="Report"/> has changed.</param>
/// <param name="needsProbe">Called when <see cref="NeedsProbe"/> becomes true.</param>
internal sealed class ServiceOutage(TimeProvider time, Action? changed = null, Action? needsProbe = null)
{
    /// <summary>Servers take a reported failure for current, so it ends when probes and checks have stopped for this long.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(5);

    /// <summary>The least time between two recoveries.</summary>
    public static readonly TimeSpan MinQuietTime = TimeSpan.FromSeconds(5);

    /// <summary>While each recovery is followed by a failure within this time, the quiet time doubles up to it.</summary>
    public static readonly TimeSpan MaxQuietTime = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();

    // Written under _lock.
    private volatile ServiceReport _report = new(null, 0);
    private volatile bool _isWorking;
    private volatile bool _needsProbe;
    private volatile int _timesReached;
    private bool _hasClientFailed; // and nothing has reached the service since
    private bool _owesRecovery; // a client has failed since the last recovery
    private long? _recoveredAt;
    private TimeSpan _quietTime = MinQuietTime;
    private ITimer? _timer;

    /// <summary>What the servers are to know.</summary>
    public ServiceReport Report => _report;

    /// <summary>True from a client's failed connect until something reaches the service.</summary>
    public bool NeedsProbe => _needsProbe;

    /// <summary>How often the service was reached for the first time, or after a failure.</summary>
    public int TimesReached => _timesReached;

    /// <summary>Records that the agent could not connect for a client.</summary>
    /// <param name="isListening">True if a probe cannot tell when the failure is over, as for a TLS handshake.</param>
    public void RecordClientFailure(bool isListening)
    {
        lock (_lock)
        {
            if (!_owesRecovery)
                _quietTime = HasRecoveredWithin(MaxQuietTime) ? TimeSpan.FromTicks(Math.Min(2 * _quietTime.Ticks, MaxQuietTime.Ticks)) : MinQuietTime;
            _isWorking = false;
            _hasClientFailed = true;
            _owesRecovery = true;
            if (isListening || _needsProbe)
                return;
            _needsProbe = true;
        }

        needsProbe?.Invoke();
    }

    /// <summary>Records that a client's connect, a probe or a check has reached the service.</summary>
    public void RecordSuccess()
    {
        if (_isWorking)
            return;
        lock (_lock)
        {
            _isWorking = true;
            _timesReached++;
            _hasClientFailed = false;
            _needsProbe = false;
            if (_report.Failure is null)
            {
                if (_owesRecovery)
                    SetTimer(_quietTime, EndQuietTime);
                return;
            }

            Recover();
        }

        changed?.Invoke();
    }

    /// <summary>Records that a probe or a check has failed.</summary>
    /// <param name="failure">The service's address and error.</param>
    /// <param name="isOverdue">True if the service has had its time to start. Until then a failure counts only after a client's.</param>
    /// <param name="isTimeout">An overloaded service is late again and again, so that is reported only a quiet time after a recovery.</param>
    public void RecordFailure(string failure, bool isOverdue, bool isTimeout = false)
    {
        lock (_lock)
        {
            var counts = isOverdue || _hasClientFailed;
            if (!counts || HasRecoveredWithin(isTimeout ? _quietTime : MinQuietTime))
                return;
            _isWorking = false;
            SetTimer(Lifetime, Expire);
            if (_report.Failure is not null)
                return;
            _report = _report with { Failure = failure };
        }

        changed?.Invoke();
    }

    private void EndQuietTime()
    {
        lock (_lock)
        {
            if (!_isWorking || !_owesRecovery)
                return;
            Recover();
        }

        changed?.Invoke();
    }

    private void Expire()
    {
        lock (_lock)
            _report = _report with { Failure = null };
        changed?.Invoke();
    }

    // This method and the next two need the lock.
    private void Recover()
    {
        _timer?.Dispose();
        _owesRecovery = false;
        _recoveredAt = time.GetTimestamp();
        _report = new(null, _report.Recoveries + 1);
    }

    private bool HasRecoveredWithin(TimeSpan span) => _recoveredAt is { } at && time.GetElapsedTime(at) < span;

    private void SetTimer(TimeSpan wait, Action elapsed)
    {
        _timer?.Dispose();
        _timer = TimerThread.For(time).CreateTimer(_ => elapsed(), null, wait, Timeout.InfiniteTimeSpan);
    }
}
