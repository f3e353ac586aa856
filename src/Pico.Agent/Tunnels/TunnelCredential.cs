using Microsoft.Extensions.Logging;
using Pico.Agent.Dialing;
using Pico.Core;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Tunnels;

/// <summary>
/// The credential under which one tunnel runs. Each new credential of the agent is offered to the tunnel's node until the tunnel ends,
/// also after the agent has left it. If the node does not adopt one, the tunnel keeps what it has, and <see cref="NotRenewed"/> asks for a replacement.
/// </summary>
/// <param name="tunnel">The tunnel.</param>
/// <param name="first">The credential that has opened it.</param>
/// <param name="server">Its server's place among those that are configured.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Where the outcomes are logged.</param>
internal sealed partial class TunnelCredential(TunnelConnection tunnel, Credential first, int server, TimeProvider time, ILogger logger)
{
    /// <summary>How long a node may take to answer on a connection that works. A later answer still saves the tunnel's streams.</summary>
    public static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long a renewal waits for a look at the server's certificate, which serves only the server's status.</summary>
    private static readonly TimeSpan CertificateTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How many rejected tokens are offered until the tunnel adopts one. The node's pause then stays well below <see cref="AnswerTimeout"/>.</summary>
    private const int MaxRejectedOffers = 2;

    private readonly TaskCompletionSource _notRenewed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly bool _hasTls = first.FindCertificate(server) is not null;
    private volatile Credential _current = first;
    private volatile Task _asking = Task.CompletedTask;
    private readonly Lock _offering = new();
    private (string Token, Task<string?> Answer)? _dryRun; // the last one; under _offering
    private int _rejectedOffers; // under _offering

    /// <summary>The credential that the node has last accepted for this tunnel.</summary>
    public Credential Current => _current;

    /// <summary>Completes when the agent has a new credential that this tunnel has not adopted.</summary>
    public Task NotRenewed => tunnel.Remote.TakesRenewals ? _notRenewed.Task : _current.Replaced;

    /// <summary>Completes when no answer is outstanding. After the tunnel's end, <see cref="Current"/> is final then.</summary>
    public Task Settled => _asking;

    /// <summary>Offers each new credential of <paramref name="dialer"/> until the tunnel ends.</summary>
    public async Task RunAsync(ITunnelDialer dialer)
    {
        var due = _current.Replaced;
        while (tunnel.Remote.TakesRenewals && await Task.WhenAny(tunnel.Completion, due) == due)
        {
            try
            {
                var next = await dialer.ReadCredentialAsync(CancellationToken.None);
                due = next.Replaced;
                await CheckCertificateAsync(dialer, next);
                await RenewAsync(next);
            }
            catch (TunnelException)
            {
                // The file has been emptied or removed just now. Its source logs that.
                due = Task.Delay(CredentialSource.PollInterval, time);
            }
        }
    }

    /// <summary>Offers <paramref name="candidate"/> as a dry run, unless this tunnel has done so already.</summary>
    public void OfferOnce(Credential candidate)
    {
        lock (_offering)
        {
            if (!tunnel.Remote.TakesRenewals || _dryRun?.Token == candidate.Token || _rejectedOffers == MaxRejectedOffers)
                return;
            _rejectedOffers++;
            tunnel.Own(OfferAsync(candidate, isValid: false), "offering a new token");
        }
    }

    /// <summary>True if the node says that it would adopt <paramref name="candidate"/>. An answer that comes too late counts for the next call.</summary>
    /// <remarks>After a refusal, the node is asked again only if the token <paramref name="isValid"/>.</remarks>
    public async Task<bool> WouldRenewAsync(Credential candidate, bool isValid, CancellationToken cancellationToken)
    {
        if (!tunnel.Remote.TakesRenewals)
            return false;
        var answer = OfferAsync(candidate, isValid);
        await ((Task)answer).WaitAsync(AnswerTimeout, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return answer.IsCompleted && await answer is null;
    }

    /// <summary>Completes <paramref name="grace"/> after the tunnel's credential has expired. A renewal puts that off.</summary>
    public async Task WhenExpiredAsync(TimeSpan grace, CancellationToken cancellationToken)
    {
        while (_current is { Expires: { } expires } held)
        {
            await WallClock.WaitUntilAsync(expires, time, cancellationToken);
            await Task.Delay(grace, time, cancellationToken);
            if (held == _current)
                return;
        }

        await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
    }

    // Each invalid token doubles the node's pause before the next renewal, which may be the one that saves the tunnel.
    private Task<string?> OfferAsync(Credential candidate, bool isValid)
    {
        lock (_offering)
        {
            if (_dryRun is var (token, known) && token == candidate.Token && !(isValid && known is { IsCompleted: true, Result: not null }))
                return known;
            var answer = tunnel.Renewals.AskAsync(new Renewal(candidate.Token) { IsDry = true });
            _dryRun = (candidate.Token, answer);
            return answer;
        }
    }

    // Nodes learn only from agents that an ingress has a new certificate. A token's trial has usually seen it, but a provider's token has no trial.
    private async Task CheckCertificateAsync(ITunnelDialer dialer, Credential next)
    {
        if (!_hasTls || next.FindCertificate(server) is not null)
            return;
        using var deadline = new CancellationTokenSource(CertificateTimeout, time);
        try
        {
            var dialed = await dialer.DialAsync(next, DialMode.Brief, [server], deadline.Token);
            await dialed.Transport.DisposeAsync();
        }
        catch (Exception e) when (e is TunnelException or OperationCanceledException)
        {
            // The node keeps the last report.
        }
    }

    private async Task RenewAsync(Credential next)
    {
        var asking = _asking = AskAsync(next);
        bool wasInterrupted;
        do
        {
            var resumes = tunnel.Line.Resumes;
            await asking.WaitAsync(AnswerTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            wasInterrupted = tunnel.IsSilent || tunnel.Line.Resumes != resumes;
        }
        while (!asking.IsCompleted && wasInterrupted);

        if (!asking.IsCompleted)
            GiveUp($"the server did not respond within {AnswerTimeout.TotalSeconds} s");
        await asking;
    }

    private async Task AskAsync(Credential next)
    {
        var seen = next.FindCertificate(server);
        if (await tunnel.Renewals.AskAsync(new Renewal(next.Token) { CertificateStart = seen?.Start, CertificateEnd = seen?.End }) is { } refusal)
        {
            GiveUp(refusal);
            return;
        }

        next.Accept();
        _current = next;
        lock (_offering)
            _rejectedOffers = 0;
        LogRenewed(tunnel.Remote.Id);
    }

    private void GiveUp(string reason)
    {
        if (_notRenewed.TrySetResult() && tunnel.End is null)
            LogNotRenewed(tunnel.Remote.Id, reason);
    }

    [LoggerMessage(3324, LogLevel.Information, "The tunnel to server {Node} now uses the new token")]
    private partial void LogRenewed(string node);

    [LoggerMessage(3325, LogLevel.Information, "The tunnel to server {Node} keeps the previous token, and will close when that token expires: {Reason}")]
    private partial void LogNotRenewed(string node, string reason);
}
