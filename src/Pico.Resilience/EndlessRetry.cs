using Polly;
using Polly.Retry;

namespace Pico.Resilience;

/// <summary>
/// What is tried again until it goes well. After each failure in a row it rests for a random time between half a bound and the bound, which doubles from
/// <paramref name="First"/> to <paramref name="Longest"/>.
/// </summary>
/// <param name="First">The first bound.</param>
/// <param name="Longest">The last one.</param>
public sealed record EndlessRetry(TimeSpan First, TimeSpan Longest)
{
    /// <summary>
    /// The delay after consecutive failures, counted from 1, for callers that cannot use <see cref="Pipeline"/>. Polly's jitter is not used: its
    /// first delays can be near zero, and its capped delays are equal, so clients would retry in step.
    /// </summary>
    public TimeSpan Pause(int failures)
    {
        var bound = Math.Min(Longest.TotalMilliseconds, First.TotalMilliseconds * Math.Pow(2, Math.Min(failures - 1, 30)));
        return TimeSpan.FromMilliseconds(bound * (0.5 + (Random.Shared.NextDouble() / 2)));
    }

    /// <summary>
    /// Retries work until it succeeds. Each run starts with the shortest delay. After cancellation it throws <see cref="OperationCanceledException"/>
    /// and reports no more failures.
    /// </summary>
    /// <param name="time">The clock.</param>
    /// <param name="onFailure">Hears of each failure before the pause, and how many there were in a row.</param>
    public ResiliencePipeline Pipeline(TimeProvider time, Action<Exception, int> onFailure) =>
        new ResiliencePipelineBuilder { TimeProvider = time }
            .AddRetry(new RetryStrategyOptions
            {
                MaxRetryAttempts = int.MaxValue,
                // Also what was cancelled by somebody else, such as a connection's own time-out.
                ShouldHandle = static args => ValueTask.FromResult(args.Outcome.Exception is not null),
                DelayGenerator = args => ValueTask.FromResult<TimeSpan?>(Pause(args.AttemptNumber + 1)),
                OnRetry = args =>
                {
                    if (!args.Context.CancellationToken.IsCancellationRequested)
                        onFailure(args.Outcome.Exception!, args.AttemptNumber + 1);
                    return ValueTask.CompletedTask;
                },
            })
            .Build();
}
