using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Fixtures;

/// <summary>Waits for what no watch reports. Each try starts a program or crosses the API server and a kubelet, so the pauses grow.</summary>
internal static class Poll
{
    private const int FirstPauseMilliseconds = 50;
    private const int LongestPauseMilliseconds = 400;

    /// <summary>Asks <paramref name="condition"/> until it holds; fails with <paramref name="what"/> after <paramref name="time"/>.</summary>
    public static Task UntilAsync(string what, TimeSpan time, Func<CancellationToken, Task<bool>> condition)
    {
        var pause = FirstPauseMilliseconds;
        return Deadline.UntilAsync(what, time, async cancellationToken =>
        {
            if (await condition(cancellationToken))
                return true;
            await Task.Delay(TimeSpan.FromMilliseconds(pause), TimeProvider.System, cancellationToken);
            pause = Math.Min(2 * pause, LongestPauseMilliseconds);
            return false;
        });
    }
}
