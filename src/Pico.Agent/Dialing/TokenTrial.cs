using Microsoft.Extensions.Logging;
using Pico.Core.Tasks;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>
/// Retries a changed token until it passes <see cref="TokenExaminer"/>. Each attempt uses its own connection, which carries no traffic.
/// So the agent's tunnels change nodes and resume as usual, even if the token is refused for weeks. If an attempt fails:
/// <code>
///   1 a server rejects the token         it is offered on the open tunnels, so that the servers know whose it is
///   2 a gateway or proxy denies it       no tunnel is asked
///   3 no server has room for a tunnel    it passes if an open tunnel would adopt it
///   4 there is no verdict                the same, unless an earlier attempt was rejected or denied
/// </code>
/// </summary>
/// <param name="candidate">The changed token.</param>
/// <param name="file">The token file's path.</param>
/// <param name="examiner">Asks a server.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Where refusals are logged.</param>
internal sealed partial class TokenTrial(Credential candidate, string file, TokenExaminer examiner, TimeProvider time, ILogger logger)
{
    /// <summary>What the log calls a trial.</summary>
    public const string Job = "trying a new token";

    /// <summary>The advice appended to messages about an unusable new token.</summary>
    public const string Advice = "The agent keeps using the previous token, but only until it restarts. Correct the file";

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly RepeatedMessage _refusal = new(time);
    private volatile string? _problem;
    private volatile bool _hasPassed;
    private bool _wasRefused; // by a 401 or 403, which no dry run overrides

    /// <summary>The changed token.</summary>
    public Credential Candidate => candidate;

    /// <summary>True once the token may replace the current token. <see cref="Credential.IsAccepted"/> says only that it is valid.</summary>
    public bool HasPassed => _hasPassed;

    /// <summary>Why a server refused the token; null if none has.</summary>
    public string? Problem => _problem;

    /// <summary>Completes when the token has passed, after <see cref="End"/>, or at <paramref name="stop"/>. It does not throw.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var trying = ProcessLoop.RunAsync(Job, () => TryUntilPassedAsync(over.Token), time, over.Token);
        await Task.WhenAny(trying, _ended.Task);
        await over.CancelAsync();
        await trying;
    }

    /// <summary>Cancels the trial. Idempotent.</summary>
    public void End() => _ended.TrySetResult();

    private async Task TryUntilPassedAsync(CancellationToken over)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // the caller holds a lock
        for (var count = 1; await TryAsync(over) is { } setback; count++)
            await Task.Delay(DialRule.Default.Pause(setback, count, elapsed: default, isHurried: false, Random.Shared.NextDouble()), time, over);
        _hasPassed = true;
    }

    /// <summary>Tests the token once. Returns null if it is suitable, or else the kind of failure, which selects the back-off.</summary>
    private async Task<Setback?> TryAsync(CancellationToken over)
    {
        try
        {
            if (await examiner.FindObjectionAsync(candidate, over) is not { } objection)
                return null;
            Report(objection);
            return Setback.SecretRejected; // retry as often as for a rejected secret, since the answer can change at any time
        }
        catch (Exception failure) when (!over.IsCancellationRequested)
        {
            if (DialRule.FindRejection(failure, candidate) is not { } rejection)
                return await PassesOnOpenTunnelAsync(failure, over) ? null : Setback.Spare;
            _wasRefused = true;
            Report(failure.Message.TrimEnd('.'));
            examiner.OpenTunnels?.OfferRejected(candidate, over); // 1
            return rejection;
        }
        catch (TunnelException)
        {
            throw new OperationCanceledException(over); // the attempt has failed just as the trial ended
        }
    }

    private async Task<bool> PassesOnOpenTunnelAsync(Exception failure, CancellationToken over)
    {
        var tunnels = examiner.OpenTunnels;
        if (failure is TunnelException { Error: TunnelError.TooManyTunnels }) // 3
        {
            // The agent's own tunnels may fill the limit. A renewal needs no further place, and its token has the same rights.
            if (tunnels is not null && await tunnels.WouldRenewAsync(candidate, isValid: true, over))
                return true;
            if (_refusal.ShouldSay(failure.Message))
                LogNoRoom(file, failure.Message);
            return false;
        }

        _wasRefused |= CredentialPolicy.IsDenial(failure); // 2
        // Without a tunnel, the attempts to open one report the failure.
        if (tunnels is not { Exist: true })
            return false;
        var passes = !_wasRefused && await tunnels.WouldRenewAsync(candidate, isValid: false, over); // 4
        if (passes)
            LogRenewedWithoutConnection(file, failure.Message);
        else if (_refusal.ShouldSay(failure.Message))
            LogNoConnection(file, failure.Message);
        return passes;
    }

    private void Report(string reason)
    {
        _problem = $"The new token in {file} was rejected: {reason}. {Advice}";
        if (_refusal.ShouldSay(reason))
            LogRejected(_problem);
    }

    [LoggerMessage(3114, LogLevel.Error, "{Problem}")]
    private partial void LogRejected(string problem);

    [LoggerMessage(3119, LogLevel.Warning, "Cannot use the new token in {File} until a server has capacity for its tunnels: {Reason}")]
    private partial void LogNoRoom(string file, string reason);

    [LoggerMessage(3120, LogLevel.Warning,
        "Cannot open a new connection to the server. The open tunnels switch to the new token in {File}, but a lost tunnel cannot be replaced: {Reason}")]
    private partial void LogRenewedWithoutConnection(string file, string reason);

    [LoggerMessage(3121, LogLevel.Warning,
        "Cannot open a new connection to test the new token in {File}. The tunnels keep the previous token, and will close when it expires: {Reason}")]
    private partial void LogNoConnection(string file, string reason);
}
