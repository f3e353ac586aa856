using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>The pause before a dial.</summary>
/// <param name="Length">The expected length. It changes if a tunnel that shares the back-off dials first or reaches a node.</param>
/// <param name="WaitAsync">Completes when the caller may dial.</param>
internal readonly record struct DialPause(TimeSpan Length, Func<CancellationToken, Task> WaitAsync);

/// <summary>
/// Dials for all tunnels of an agent or of <c>forward</c>, and plans each of their pauses by <see cref="DialRule"/>.
/// While no node is reachable, the tunnels take turns (<see cref="DialTurns"/>).
/// Callers can treat each rejection as final, because a rejection that <see cref="CredentialPolicy"/> has not made final is thrown as a transient failure.
/// Thread-safe.
/// </summary>
internal sealed class SharedDialer(ITunnelDialer dialer, DialRule rule, Func<double> random, TimeProvider time)
{
    private readonly DialTurns _turns = new(rule, random, time);
    private volatile TunnelException? _problem;
    private volatile bool _hasWorked;

    /// <inheritdoc cref="ITunnelDialer.Segments"/>
    public SegmentSize Segments => dialer.Segments;

    /// <summary>Why the last dial reached no node; null once the back-off is reset.</summary>
    public string? Problem => _problem?.Message.TrimEnd('.');

    /// <summary>The exception behind <see cref="Problem"/>.</summary>
    public Exception? Failure => _problem;

    /// <summary>True while dials reach no node, so that the tunnels share one back-off.</summary>
    public bool IsFailing => _problem is not null;

    /// <inheritdoc cref="ITunnelDialer.ReadCredentialAsync"/>
    public Task<Credential> ReadCredentialAsync(CancellationToken cancellationToken) => dialer.ReadCredentialAsync(cancellationToken);

    /// <inheritdoc cref="ITunnelDialer.DialAsync"/>
    public Task<DialedTransport> DialAsync(Credential credential, DialMode mode, int[]? among, CancellationToken cancellationToken) =>
        RecordAsync(credential, () => dialer.DialAsync(credential, mode, among, cancellationToken));

    /// <summary>Dials the given servers while a tunnel still works. A failure causes no shared back-off, since the other servers may be fine.</summary>
    public async Task<DialedTransport> SearchAsync(int[] among, CancellationToken cancellationToken) =>
        await dialer.DialAsync(await ReadCredentialAsync(cancellationToken), DialMode.Brief, among, cancellationToken);

    /// <summary>Calls <see cref="ITunnelDialer.RedialAsync"/> with the current credential.</summary>
    public async Task<DialedTransport> RedialAsync(DialWay home, int skipped, DialMode mode, CancellationToken cancellationToken)
    {
        var credential = await ReadCredentialAsync(cancellationToken);
        return await RecordAsync(credential, () => dialer.RedialAsync(credential, home, skipped, mode, cancellationToken));
    }

    /// <inheritdoc cref="DialPace.Restart"/>
    public void Restart()
    {
        _problem = null;
        _turns.Restart();
    }

    /// <summary>
    /// Plans the pause after <paramref name="setback"/>.
    /// For <see cref="Setback.NoNode"/>, all tunnels share one back-off, and <paramref name="count"/> and <paramref name="elapsed"/> are ignored.
    /// </summary>
    /// <param name="setback">The latest setback.</param>
    /// <param name="count">How many setbacks the caller has had in a row, from 1.</param>
    /// <param name="elapsed">The time since the first of them.</param>
    /// <param name="isHurried">Says whether streams or clients wait for the dial. Default: none do.</param>
    public DialPause Plan(Setback setback, int count, TimeSpan elapsed = default, Func<bool>? isHurried = null)
    {
        isHurried ??= static () => false;
        if (setback == Setback.NoNode)
            return _turns.Plan(isHurried);
        var length = rule.Pause(setback, count, elapsed, isHurried(), random());
        return new(length, token => Task.Delay(length, time, token));
    }

    private async Task<DialedTransport> RecordAsync(Credential credential, Func<Task<DialedTransport>> dial)
    {
        _turns.RecordDial();
        try
        {
            var dialed = await dial();
            _hasWorked = true;
            Restart();
            return dialed;
        }
        catch (TunnelException e)
        {
            credential.RefusedSince = e.IsRejection ? credential.RefusedSince ?? time.GetTimestamp() : null;
            if (credential.RefusedSince is { } since && CredentialPolicy.Believes(e, credential, time.GetElapsedTime(since), _hasWorked))
            {
                credential.Reject();
                Restart(); // a node has answered, and rejections have their own back-off
                throw;
            }

            _turns.RecordFailure();
            _problem = e;
            // Report as transient a rejection that is not final yet, and a 404 after earlier success.
            // Gateways such as Traefik answer 404 while no server is ready.
            if (e.IsRejection || (_hasWorked && DialRefusalException.Of(e) == DialCause.NoRoute))
                throw new TunnelException(TunnelError.TransportLost, e.Message, e);
            throw;
        }
    }
}
