namespace Pico.Tests.Fixtures.Kubernetes;

/// <summary>For work against the API server in memory that pauses a number of times which the test cannot know.</summary>
internal static class Pauses
{
    /// <summary>Ends each pause of <paramref name="owners"/> until <paramref name="work"/> is done. A pause beyond the limit fails the test.</summary>
    public static async Task SkipPausesAsync(this TestClock clock, Task work, TimeSpan limit, params TimerOwner[] owners)
    {
        while (Task.WhenAny(owners.Select(owner => clock.WhenTimerAsync(owner))).Unwrap() is var pause && await Task.WhenAny(work, pause) == pause)
        {
            // A timer that was armed while the clock advanced can seem overdue, and still have its whole pause before it.
            var left = await pause;
            Assert.InRange(left, TimeSpan.MinValue, limit);
            clock.Advance(left > TimeSpan.Zero ? left : limit);
        }

        await work;
    }
}
