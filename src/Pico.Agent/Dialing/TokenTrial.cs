using Microsoft.Extensions.Logging;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Agent.Dialing;

/// <summary>
/// Retries a changed token until it passes <see cref="TokenExaminer"/>. Each attempt uses its own connection, which carries no traffic.
/// So the agent's tunnels change nodes and resume as usual, even if the token is refused for weeks.
/// </summary>
/// <param name="candidate">The changed token.</param>
/// <param name="file">The token file's path.</param>
/// <param name="examiner">Asks a server.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Where refusals are logged.</param>
internal sealed partial class TokenTrial(Credential candidate, string file, TokenExaminer examiner, TimeProvider time, ILogger logger)
{
    /// <summary>The advice appended to messages about an unusable new token.</summary>
    public const string Advice = "The agent keeps using the previous token, but only until it restarts. Correct the file";

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly RepeatedMessage _refusal = new(time);
    private volatile string? _problem;
    private volatile bool _hasPassed;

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
        var trying = TryUntilPassedAsync(over.Token);
        await Task.WhenAny(trying, _ended.Task);
        await over.CancelAsync();
        await trying.LogFaultAsync(logger, "trying a new token");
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
            // An unreachable server is not logged here, because the tunnels already report it.
            var rejection = DialRule.FindRejection(failure, candidate);
            if (rejection is not null)
                Report(failure.Message.TrimEnd('.'));
            else if (failure is TunnelException { Error: TunnelError.TooManyTunnels } && _refusal.ShouldSay(failure.Message))
                LogNoRoom(file, failure.Message);
            return rejection ?? Setback.Spare;
        }
        catch (TunnelException)
        {
            throw new OperationCanceledException(over); // the attempt has failed just as the trial ended
        }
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
}
