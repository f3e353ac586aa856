using Pico.Model;

namespace Pico.Server.Admin.Fleet;

/// <summary>A tunnel's refused registration, which holds for as long as its agent keeps asking for that endpoint. Thread-safe.</summary>
internal sealed class RegistrationRefusal : IDisposable
{
    /// <summary>An agent retries a refused endpoint at least every 45 s. It sends nothing when the endpoint is removed from its configuration.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(90);

    private readonly string? _endpointId;
    private readonly ITimer _expiry;
    private volatile Refusal? _current;

    /// <summary>Holds <paramref name="refusal"/>, and calls <paramref name="onExpired"/> once it has not recurred for <see cref="Lifetime"/>.</summary>
    public RegistrationRefusal(string? endpointId, Refusal refusal, TimeProvider time, Action onExpired)
    {
        _endpointId = endpointId;
        _current = refusal;
        _expiry = time.CreateTimer(_ => Expire(onExpired), state: null, Lifetime, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The first refusal, so that retries change no status; null once it has expired.</summary>
    public Refusal? Current => _current;

    /// <summary>Records a later refusal at the same tunnel. Only one for the same endpoint extends this one.</summary>
    public void RecordRetry(string? endpointId)
    {
        if (endpointId == _endpointId)
            _expiry.Change(Lifetime, Timeout.InfiniteTimeSpan);
    }

    /// <inheritdoc/>
    public void Dispose() => _expiry.Dispose();

    private void Expire(Action onExpired)
    {
        _current = null;
        onExpired();
    }
}
