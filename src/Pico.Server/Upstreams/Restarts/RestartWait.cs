using Pico.Server.Errors;

namespace Pico.Server.Upstreams.Restarts;

/// <summary>One client's wait for an agent or a service that may be restarting. Nothing of the client's was sent, so any request may wait.</summary>
/// <param name="recordAbsent">Gives the present absence of what the client waits for.</param>
/// <param name="isAdmitted">False once the client's admission no longer holds.</param>
/// <param name="longest">How long it may wait; zero: not at all.</param>
/// <param name="time">The clock.</param>
internal sealed class RestartWait(Func<Absence> recordAbsent, Func<bool> isAdmitted, TimeSpan longest, TimeProvider time) : IDisposable
{
    private readonly long _began = time.GetTimestamp();
    private Absence? _absence;

    /// <summary>True if a restart can be why no stream was opened.</summary>
    public static bool Helps(ProxyError error) => error is ProxyError.NoAvailableUpstreams or ProxyError.UpstreamUnreachable;

    /// <summary>Waits until another try is worth it. False when the time is over, the client is gone, or the request may not wait.</summary>
    public async ValueTask<bool> NextTryAsync(CancellationToken cancellationToken)
    {
        var left = longest - time.GetElapsedTime(_began);
        if (left <= TimeSpan.Zero || !isAdmitted() || Enter() is not { } absence)
            return false;
        return await absence.WaitForTurnAsync(left, cancellationToken) && !cancellationToken.IsCancellationRequested && isAdmitted();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _absence?.Exit();
        _absence = null;
    }

    private Absence? Enter()
    {
        if (_absence is { HasEnded: false })
            return _absence;
        Dispose();
        var absence = recordAbsent();
        return _absence = absence.TryEnter(longest) ? absence : null;
    }
}
