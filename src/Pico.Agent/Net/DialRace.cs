namespace Pico.Agent.Net;

/// <summary>
/// Dials that run beside each other, of which the owner takes one. Disposing of the race cancels the others at once,
/// since services such as MySQL and VNC count connections that stay empty. One caller at a time.
/// </summary>
/// <typeparam name="T">A connection.</typeparam>
/// <param name="discard">Closes a connection that came too late.</param>
/// <param name="time">The clock.</param>
/// <param name="cancellationToken">Ends all dials.</param>
internal sealed class DialRace<T>(Func<T, ValueTask> discard, TimeProvider time, CancellationToken cancellationToken) : IAsyncDisposable
{
    private readonly CancellationTokenSource _over = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
    private readonly List<Task<T>> _running = [];

    /// <summary>How many dials <see cref="NextAsync"/> has not given yet.</summary>
    public int Count => _running.Count;

    /// <summary>Starts a dial beside the others, and returns it.</summary>
    public Task<T> Start(Func<CancellationToken, Task<T>> dial)
    {
        _running.Add(dial(_over.Token));
        return _running[^1];
    }

    /// <summary>Gives the next dial that has ended, which is the caller's then. Null if none ends within <paramref name="timeout"/>.</summary>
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
