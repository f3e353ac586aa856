using System.Runtime.CompilerServices;

namespace Pico.TestSupport;

/// <summary>Polls for a state that no event reports, such as a counter. Each method throws <see cref="TimeoutException"/> when its time is over.</summary>
public static class Eventually
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(400);

    /// <summary>Waits for a state of this process, for at most half a minute of the <see cref="PacedClock"/>.</summary>
    public static Task TrueAsync(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        TrueAsync(() => Task.FromResult(condition()), what);

    /// <inheritdoc cref="TrueAsync(Func{bool}, string)"/>
    public static Task TrueAsync(Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        PollAsync(what, Patience, _ => condition(), PacedClock.Shared, TimeSpan.FromMilliseconds(8));

    /// <summary>Waits for a state of another process, for at most <paramref name="time"/> of real time.</summary>
    public static Task TrueAsync(string what, TimeSpan time, Func<CancellationToken, Task<bool>> condition) =>
        PollAsync(what, time, condition, TimeProvider.System, TimeSpan.FromMilliseconds(50));

    /// <inheritdoc cref="TrueAsync(string, TimeSpan, Func{CancellationToken, Task{bool}})"/>
    public static Task TrueAsync(string what, TimeSpan time, Func<bool> condition) => TrueAsync(what, time, _ => Task.FromResult(condition()));

    private static async Task PollAsync(string what, TimeSpan time, Func<CancellationToken, Task<bool>> condition, TimeProvider clock, TimeSpan leastPause)
    {
        using var deadline = Deadline.After(time, clock);
        try
        {
            for (var asked = clock.GetTimestamp(); !await condition(deadline.Token); asked = clock.GetTimestamp())
            {
                // A costly poll, such as one that starts a program, must leave processor time for the work that it waits for.
                var pause = Math.Clamp(clock.GetElapsedTime(asked).Ticks, leastPause.Ticks, LongestPause.Ticks);
                await Task.Delay(TimeSpan.FromTicks(pause), clock, deadline.Token);
            }
        }
        catch (OperationCanceledException) when (deadline.HasPassed)
        {
            throw new TimeoutException($"Not within {time}: {what}");
        }
    }
}
