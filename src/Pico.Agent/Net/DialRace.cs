namespace Pico.Agent.Net;

/// <summary>
/// Runs dials in parallel, so that the owner can take the winner.
/// Disposal cancels the remaining dials at once, since services such as MySQL and VNC penalize connections that send nothing. Not thread-safe.
/// </summary>
/// <typeparam name="T">A connection.</typeparam>
/// <param name="discard">Closes a connection that came too late.</param>
/// <param name="time">The clock.</param>
/// <param name="cancellationToken">Ends all dials.</param>
internal sealed class DialRace<T>(Func<T, ValueTask> discard, TimeProvider time, CancellationToken cancellationToken) : IAsyncDisposable
{
    private readonly CancellationTokenSource _over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
    private readonly List<Task<T>> _running = [];

    /// <summary>How many dials <see cref="NextAsync"/> has not returned yet.</summary>
    public int Count => _running.Count;

    /// <summary>The dial that was started last.</summary>
    public Task<T> Latest => _running[^1];

    /// <summary>Starts a dial in parallel with the running dials.</summary>
    public void Start(Func<CancellationToken, Task<T>> dial) => _running.Add(dial(_over.Token));

    /// <summary>Returns the next completed dial, which the caller then owns, or null if none completes within <paramref name="timeout"/>.</summary>
    public async Task<Task<T>?> NextAsync(TimeSpan timeout)
    {
        var any = Task.WhenAny(_running);
        await ((Task)any).WaitAsync(timeout, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        if (!any.IsCompleted)
            return null;
        var ended = await any;
        _running.Remove(ended);
        return ended;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _over.CancelAsync();
        foreach (var loser in _running)
        {
            await ((Task)loser).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (loser.IsCompletedSuccessfully)
                await discard(await loser);
        }

        _over.Dispose();
    }
}
