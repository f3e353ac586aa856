namespace Pico.Tests.Kubernetes;

/// <summary>For work against the API server in memory that pauses a number of times which the test cannot know.</summary>
internal static class Pauses
{
    /// <summary>Ends each pause of <paramref name="owners"/> until <paramref name="work"/> is done. A pause beyond the limit fails the test.</summary>
    public static async Task SkipPausesAsync(this TestClock clock, Task work, TimeSpan limit, params TimerOwner[] owners)
    {
        while (Task.WhenAny(owners.Select(owner => clock.WhenTimerAsync(owner))).Unwrap() is var pause && await Task.WhenAny(work, pause) == pause)
        {
            Assert.InRange(await pause, TimeSpan.Zero, limit);
            clock.Advance(await pause);
        }

        await work;
    }
}
