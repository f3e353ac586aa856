using Pico.Resilience;

namespace Pico.Tests.Resilience;

public sealed class TimeLimitTests
{
    private readonly TestClock _time = new();
    private readonly TimeLimit _limit;

    public TimeLimitTests() => _limit = new TimeLimit(TimeSpan.FromSeconds(10), _time);

    [Fact]
    public async Task Work_ThatTakesTooLong_IsCancelled_AndTheComplaintSaysSo()
    {
        var running = _limit.RunAsync(NeverAsync, "no answer", TestContext.Current.CancellationToken);

        _time.Advance(TimeSpan.FromSeconds(9.9));
        Assert.False(running.IsCompleted);
        _time.Advance(TimeSpan.FromSeconds(0.1));

        Assert.Equal("no answer", (await Assert.ThrowsAsync<TimeoutException>(() => running)).Message);
    }

    [Fact]
    public async Task Work_ThatNobodyWantsAnyMore_IsNotTooLate()
    {
        using var stop = new CancellationTokenSource();
        var running = _limit.RunAsync(NeverAsync, "no answer", stop.Token);

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    private static async Task<int> NeverAsync(CancellationToken stop)
    {
        await Task.Delay(Timeout.InfiniteTimeSpan, PacedClock.Shared, stop);
        return 0;
    }
}
