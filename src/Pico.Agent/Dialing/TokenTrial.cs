using Microsoft.Extensions.Logging;

namespace Pico.Agent.Dialing;

/// <summary>
/// Presents a changed token until a server accepts it. Each try has a connection of its own, which ends after the upgrade.
/// So the agent's tunnels know nothing of a token that is refused, even for weeks, and move and resume as ever.
/// </summary>
/// <param name="candidate">The changed token.</param>
/// <param name="file">Where it stands.</param>
/// <param name="dialer">Makes the connections.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Where refusals are logged.</param>
internal sealed partial class TokenTrial(Credential candidate, string file, ITunnelDialer dialer, TimeProvider time, ILogger logger)
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly RepeatedMessage _refusal = new(time);
    private volatile string? _problem;

    /// <summary>The changed token.</summary>
    public Credential Candidate => candidate;

    /// <summary>Says why a server has refused it; null if none has.</summary>
    public string? Problem => _problem;

    /// <summary>Completes when the token is accepted, after <see cref="End"/>, or at <paramref name="stop"/>. It does not throw.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stop);
        var trying = TryUntilAcceptedAsync(over.Token);
        await Task.WhenAny(trying, _ended.Task);
        await over.CancelAsync();
        await trying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>The answer is not needed any more. Idempotent.</summary>
    public void End() => _ended.TrySetResult();

    private async Task TryUntilAcceptedAsync(CancellationToken over)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // the caller holds a lock
        for (var count = 1; !candidate.IsAccepted; count++)
        {
            try
            {
                var dialed = await dialer.DialAsync(candidate, DialMode.Patient, among: null, over);
                candidate.Accept();
                await dialed.Transport.DisposeAsync();
            }
            catch (Exception failure) when (!over.IsCancellationRequested)
            {
                // The tunnels report a server that cannot be reached.
                var rejection = DialRule.FindRejection(failure, candidate);
                if (rejection is not null)
                    Report(failure.Message.TrimEnd('.'));
                var pause = DialRule.Default.Pause(rejection ?? Setback.Spare, count, elapsed: default, isHurried: false, Random.Shared.NextDouble());
                await Task.Delay(pause, time, over);
            }
        }
    }

    private void Report(string reason)
    {
        _problem = $"The new token in {file} is rejected: {reason}. The agent keeps the previous one, but only until it restarts. Correct the file";
        if (_refusal.ShouldSay(reason))
            LogRejected(_problem);
    }

    [LoggerMessage(3114, LogLevel.Error, "{Problem}")]
    private partial void LogRejected(string problem);
}
