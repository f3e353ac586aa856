namespace Pico.Kubernetes.Watching;

/// <summary>Runs related loops. <see cref="Task.WhenAll(Task[])"/> alone would hide one loop's exception while another still runs.</summary>
internal static class Loops
{
    /// <summary>Waits for all <paramref name="loops"/>. If a loop fails, cancels <paramref name="over"/> to stop the others, and then rethrows.</summary>
    public static Task WhenAllAsync(CancellationTokenSource over, params IEnumerable<Task> loops) => Task.WhenAll(loops.Select(async loop =>
    {
        await loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (loop.IsFaulted)
            await over.CancelAsync();
        await loop;
    }));
}
