namespace Pico.Benchmarks.Database;

/// <summary>Runs the steps of a benchmark that has many processes.</summary>
internal static class Steps
{
    /// <summary>Runs <paramref name="step"/> for at most <paramref name="limit"/>. A failure names the step, and shows the processes' logs.</summary>
    public static async Task RunAsync(
        string what, Func<CancellationToken, Task> step, TimeSpan limit, Func<IEnumerable<string>> logs, TimeProvider time, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            await step(either.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw Explain($"did not end within {limit.TotalSeconds} s.");
        }
        catch (ProgramException failure)
        {
            throw Explain($"failed: {failure.Message}");
        }

        // The cause is often in the log of another process than the one that failed.
        BenchmarkException Explain(string outcome) => new($"{what} {outcome}\n{string.Join('\n', logs())}");
    }
}
