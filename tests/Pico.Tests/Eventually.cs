using Microsoft.Extensions.Time.Testing;

namespace Pico.Tests;

/// <summary>Waits for what tells nobody that it has happened, such as a counter.</summary>
internal static class Eventually
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    // So long injected time stands still, for what a step has caused to happen before the next.
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(30);

    /// <summary>Completes when <paramref name="condition"/> is true; fails after half a minute.</summary>
    public static Task TrueAsync(Func<bool> condition) => TrueAsync(() => Task.FromResult(condition()));

    /// <inheritdoc cref="TrueAsync(Func{bool})"/>
    public static async Task TrueAsync(Func<Task<bool>> condition)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        deadline.CancelAfter(Patience);
        while (!await condition())
            await Task.Delay(Pause, TimeProvider.System, deadline.Token);
    }

    /// <summary>Lets <paramref name="time"/> run until <paramref name="end"/> has come, for what begins to wait at a moment that cannot be seen from outside; fails after half a minute.</summary>
    public static async Task DoneAsync(Task end, FakeTimeProvider time, TimeSpan step)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        deadline.CancelAfter(Patience);
        while (!end.IsCompleted)
        {
            time.Advance(step);
            await Task.WhenAny(end, Task.Delay(Step, TimeProvider.System, deadline.Token));
            deadline.Token.ThrowIfCancellationRequested();
        }

        await end; // a wait that failed or timed out has ended too
    }
}
