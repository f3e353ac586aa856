namespace Pico.Kubernetes.Watching;

/// <summary>Runs loops that belong together. <see cref="Task.WhenAll(Task[])"/> would hide the exception of one for as long as another runs.</summary>
internal static class Loops
{
    /// <summary>Waits for all <paramref name="loops"/>. If one fails, it ends the others by <paramref name="over"/>, and then throws that exception.</summary>
    public static Task WhenAllAsync(CancellationTokenSource over, params IEnumerable<Task> loops) => Task.WhenAll(loops.Select(async loop =>
    {
        await loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (loop.IsFaulted)
            await over.CancelAsync();
        await loop;
    }));
}
