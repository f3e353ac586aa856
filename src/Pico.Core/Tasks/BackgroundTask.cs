namespace Pico.Core.Tasks;

/// <summary>
/// Gives an owner to a task that nobody awaits. If the task fails, that is logged, and its owner ends, so that nobody waits for it for ever.
/// A cancellation is no failure. Streams and tunnels call this in their own <c>Own</c>. The process's tasks are in <see cref="ProcessLoop"/>.
/// </summary>
public static class BackgroundTask
{
    /// <summary>Makes <paramref name="owner"/> the owner of <paramref name="task"/>.</summary>
    /// <typeparam name="TOwner">A stream, a tunnel, a session or a connection.</typeparam>
    /// <param name="task">The running task.</param>
    /// <param name="job">What it does, such as <c>resuming a tunnel</c>.</param>
    /// <param name="owner">What depends on the task.</param>
    /// <param name="end">Ends the owner. It runs on the thread pool, because the caller may hold the owner's lock.</param>
    public static void Own<TOwner>(Task task, string job, TOwner owner, Action<TOwner> end)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (!task.IsCompletedSuccessfully)
            _ = EndOnFailureAsync(task, job, owner, end);
    }

    /// <summary>For a task that leaves nobody waiting if it fails: it releases what it holds by itself, or only cleans up.</summary>
    public static void Watch(Task task, string job) => Own<object?>(task, job, null, static _ => { });

    /// <summary>Completes with <paramref name="task"/>, and logs its failure instead of throwing it. For a step that must not skip the next ones.</summary>
    /// <returns>False if the task has failed.</returns>
    public static async Task<bool> TryAwaitAsync(Task task, string job)
    {
        ArgumentNullException.ThrowIfNull(task);
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (task.IsFaulted)
            TaskLog.Report(job, task);
        return !task.IsFaulted;
    }

    private static async Task EndOnFailureAsync<TOwner>(Task task, string job, TOwner owner, Action<TOwner> end)
    {
        await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!task.IsFaulted)
            return;
        TaskLog.Report(job, task);
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            end(owner);
        }
        catch (Exception failure)
        {
            TaskLog.Report(job, failure);
        }
    }
}
