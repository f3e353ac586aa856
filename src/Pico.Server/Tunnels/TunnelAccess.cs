using Microsoft.Extensions.Logging;
using Pico.Core;
using Pico.Server.Auth;
using Pico.Server.Auth.Revocation;
using Pico.Server.Upstreams;
using Pico.Tunnel.Protocol;

namespace Pico.Server.Tunnels;

/// <summary>
/// Ends an agent's tunnel when its credential expires, loses its key or is withdrawn, and lets the agent renew that credential:
/// <code>
///   RENEW ─1▶ wait for its turn ─2▶ verify ─3▶ still in force, same holder, same rights? ─4▶ swap ─5▶ follow the new one ─▶ answer
/// </code>
/// Steps 3 to 5, the expiry and the tunnel's end exclude each other. A refusal changes no rights.
/// An agent offers a token that a server has rejected as a dry run. If step 2 refuses it too, the operator learns whose it is.
/// </summary>
internal sealed partial class TunnelAccess(
    TunnelRecord tunnel, AgentAuthenticator authenticator, TunnelAdmission admission, AgentTunnels tunnels, TimeSpan grace, TimeProvider time, ILogger logger)
    : IDisposable
{
    private const int MaxDoublings = 6;
    private const string Over = "the tunnel has expired or is closing";

    /// <summary>The least time between two verifications for one tunnel. An earlier renewal waits, since a refusal would cost its streams.</summary>
    public static readonly TimeSpan RenewalInterval = TimeSpan.FromSeconds(1);

    /// <summary>A verification can wait for an issuer's keys, or for the customers file.</summary>
    private static readonly TimeSpan VerifyTimeout = TimeSpan.FromSeconds(30);

    // The tunnel passes on one renewal at a time.
    private long? _verifiedAt;
    private int _doublings; // of the interval: one for each invalid credential in a row

    // Guarded by _lock.
    private readonly Lock _lock = new();
    private DateTimeOffset? _expires = TunnelExpiry.EndOf(tunnel.Token, time.GetUtcNow());
    private CancellationTokenSource? _expiry;
    private TokenWatch? _watch;
    private bool _isOver;

    /// <summary>Begins to watch the credential. Call it once the tunnel runs.</summary>
    public void Start()
    {
        lock (_lock)
        {
            if (!_isOver)
                Follow();
        }
    }

    /// <summary>Judges a renewal off the caller's thread, and answers it. Never throws.</summary>
    /// <param name="renewal">What the agent has sent.</param>
    /// <param name="mayServe">Says whether the agent could still register an upstream's endpoint.</param>
    public async Task RenewAsync(Renewal renewal, Func<Upstream, bool> mayServe)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        var agent = tunnel.Connection.Remote;
        try
        {
            if (_verifiedAt is { } last && (RenewalInterval * (1 << _doublings)) - time.GetElapsedTime(last) is { Ticks: > 0 } pause)
                await Task.Delay(TimerWait.For(pause), time); // 1
            _verifiedAt = time.GetTimestamp();
            var refusal = admission.TakesRenewals(agent) ? await AuthorizeAsync(renewal, mayServe) : "this tunnel does not accept renewals";
            if (refusal is not null)
                LogRefused(logger, agent.Name, agent.Id, refusal);
            tunnel.Connection.Renewals.Answer(refusal);
        }
        catch (Exception exception)
        {
            // The new credential may be in force without being watched.
            LogFault(logger, exception, agent.Name, agent.Id);
            tunnel.End(TunnelError.Internal, "The server failed to renew the tunnel's credential.");
        }
    }

    /// <summary>The tunnel is over. Its credential does not change afterwards.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isOver = true;
            _watch?.Dispose();
            CancelExpiry();
        }
    }

    private async Task<string?> AuthorizeAsync(Renewal renewal, Func<Upstream, bool> mayServe)
    {
        if (Volatile.Read(ref _isOver))
            return Over;
        using var deadline = new CancellationTokenSource(VerifyTimeout, time);
        TokenResult result;
        try
        {
            result = await authenticator.VerifyAsync(tunnel, renewal.Token, deadline.Token); // 2
        }
        catch (OperationCanceledException)
        {
            return $"the new token could not be verified within {VerifyTimeout.TotalSeconds} s";
        }

        _doublings = result.IsValid ? 0 : Math.Min(_doublings + 1, MaxDoublings);
        lock (_lock)
        {
            if (!result.IsValid)
                return Refuse(result, renewal);
            // A valid token ends the finding even if this tunnel cannot adopt it, because the agent can then open another.
            tunnels.SetRefusedRenewal(tunnel, null);
            return FindObjection(result.Token) ?? FindLostEndpoint(mayServe) ?? Adopt(result.Token, renewal);
        }
    }

    private string Refuse(TokenResult refusal, Renewal renewal)
    {
        // A token that is no dry run has passed its trial at another server, so this one only lags behind.
        if (!renewal.IsDry || _isOver)
            return refusal.Reason;
        var agent = tunnel.Connection.Remote;
        var reason = RenewalAdvice.ReasonOf(refusal, renewal.Token);
        LogInvalid(logger, agent.Name, agent.Id, reason);
        if (tunnel.Token.IsOfWorkloadCluster)
        {
            var deadline = _expires;
            var name = PrintableText.Of(TokenVerifier.Cut(agent.Name));
            var isTemporary = RenewalAdvice.IsTemporary(refusal, renewal.Token, deadline);
            tunnels.SetRefusedRenewal(tunnel, new(time.GetUtcNow(), name, reason, RenewalAdvice.RemedyFor(refusal), deadline) { IsTemporary = isTemporary });
        }

        return refusal.Reason;
    }

    private string? FindObjection(VerifiedToken renewed) // 3
    {
        if (_isOver || _expires <= time.GetUtcNow() || tunnel.Connection.End is not null)
            return Over;
        var refusal = authenticator.FindWithdrawal(tunnel.Token) ?? authenticator.FindLateRefusal(renewed);
        return refusal?.Reason ?? RenewalRule.FindDifference(tunnel.Token, renewed);
    }

    // When a claim takes an ID, open streams continue until the tunnel expires. Renewals would let the former owner keep them for ever.
    private string? FindLostEndpoint(Func<Upstream, bool> mayServe)
    {
        var served = tunnel.Connection.Openers.OfType<Upstream>().Union(tunnel.Upstreams.Values);
        return served.FirstOrDefault(upstream => !mayServe(upstream)) is { } lost
            ? $"the tunnel still carries endpoint {lost.EndpointId}, which this agent may no longer serve"
            : null;
    }

    private string? Adopt(VerifiedToken renewed, Renewal renewal)
    {
        var former = tunnel.Token;
        if (former.Fingerprint.Length > 0 && renewed.Fingerprint == former.Fingerprint)
            return null;
        var refusal = admission.Renew(tunnel, renewed, renewal.IsDry); // 4
        if (refusal is not null || renewal.IsDry)
            return refusal;
        tunnel.Connection.Credential = renewed.Identity;
        _expires = TunnelExpiry.EndOf(renewed, time.GetUtcNow());
        Follow(); // 5
        // If the former credential was withdrawn since step 3, the gate's review may find the watch on the new one already.
        if (authenticator.FindWithdrawal(former) is { } withdrawal)
            authenticator.Dismiss(tunnel, withdrawal);
        tunnels.RaiseRenewed(new(tunnel, former, renewal.CertificateEnd, renewal.CertificateStart));
        LogRenewed(logger, tunnel.Connection.Remote.Name, tunnel.Connection.Remote.Id, former.Fingerprint, renewed.Fingerprint);
        return tunnel.Connection.End?.Message;
    }

    private void Follow()
    {
        ScheduleExpiry();
        _watch ??= authenticator.Watch(tunnel, FollowKey);
        _watch?.Follow(tunnel.Token);
    }

    private void ScheduleExpiry()
    {
        CancelExpiry();
        if (_expires is not { } expires)
            return;
        _expiry = new();
        tunnel.Connection.Own(ExpireAsync(expires, _expiry.Token), "closing an expired tunnel");
    }

    // Whoever has the removed key can sign any expiry, so the token's own is not enough.
    private void FollowKey()
    {
        lock (_lock)
        {
            if (_isOver || !tunnel.Token.HasLostKey)
                return;
            LogKeyRemoved(logger, tunnel.Connection.Remote.Name, tunnel.Connection.Remote.Id);
            _expires = time.GetUtcNow();
            ScheduleExpiry();
        }
    }

    private void CancelExpiry()
    {
        _expiry?.Cancel();
        _expiry?.Dispose();
        _expiry = null;
    }

    private async Task ExpireAsync(DateTimeOffset expires, CancellationToken cancellationToken)
    {
        await WallClock.WaitUntilAsync(expires, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            if (cancellationToken.IsCancellationRequested)
                return;
            _isOver = true;
        }

        await TunnelExpiry.CloseAsync(tunnel, grace, time, cancellationToken);
    }

    [LoggerMessage(2315, LogLevel.Information, "Agent {Agent} ({AgentId}) renewed its tunnel's credential (old: {Former}, new: {Fingerprint}).")]
    private static partial void LogRenewed(ILogger logger, string agent, string agentId, string former, string fingerprint);

    [LoggerMessage(2316, LogLevel.Debug, "The tunnel of agent {Agent} ({AgentId}) keeps its previous credential: {Reason}")]
    private static partial void LogRefused(ILogger logger, string agent, string agentId, string reason);

    [LoggerMessage(2318, LogLevel.Warning, "Refused the new credential of agent {Agent} ({AgentId}). Its tunnel keeps the previous one: {Reason}")]
    private static partial void LogInvalid(ILogger logger, string agent, string agentId, string reason);

    [LoggerMessage(2718, LogLevel.Warning, "Draining a tunnel of agent {Agent} ({AgentId}), because the key that signed its token was removed.")]
    private static partial void LogKeyRemoved(ILogger logger, string agent, string agentId);

    [LoggerMessage(2317, LogLevel.Error, "Internal error while renewing the credential of agent {Agent} ({AgentId}). Closing its tunnel.")]
    private static partial void LogFault(ILogger logger, Exception exception, string agent, string agentId);
}
