using Polly;
using Polly.Timeout;

namespace Pico.Resilience;

/// <summary>Gives work up that takes too long.</summary>
/// <param name="limit">How long it may take.</param>
/// <param name="time">The clock.</param>
public sealed class TimeLimit(TimeSpan limit, TimeProvider time)
{
    private readonly ResiliencePipeline _pipeline = new ResiliencePipelineBuilder { TimeProvider = time }.AddTimeout(limit).Build();

    /// <summary>Returns the result of <paramref name="work"/>, or throws <see cref="TimeoutException"/> at the time limit.</summary>
    /// <param name="work">Ends soon when its token is cancelled.</param>
    /// <param name="complaint">The message of the time-out exception.</param>
    /// <param name="cancellationToken">Nobody wants it any more.</param>
    public async Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> work, string complaint, CancellationToken cancellationToken)
    {
        try
        {
            return await _pipeline.ExecuteAsync(async stop => await work(stop), cancellationToken);
        }
        catch (TimeoutRejectedException e)
        {
            throw new TimeoutException(complaint, e);
        }
    }
}
