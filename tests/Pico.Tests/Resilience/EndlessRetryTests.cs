using Pico.Resilience;

namespace Pico.Tests.Resilience;

public sealed class EndlessRetryTests
{
    private static readonly EndlessRetry Retry = new(TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(30));
    private readonly TestClock _time = new();
    private readonly List<string> _told = [];

    [Theory]
    [InlineData(1, 0.2)]
    [InlineData(2, 0.4)]
    [InlineData(5, 3.2)]
    [InlineData(9, 30)]
    [InlineData(int.MaxValue, 30)]
    public void Pause_IsBetweenHalfABoundAndTheBound_WhichDoublesToItsCap(int failures, double bound)
    {
        var pauses = Enumerable.Range(0, 200).Select(_ => Retry.Pause(failures).TotalSeconds).ToArray();

        Assert.All(pauses, p => Assert.InRange(p, bound / 2, bound));
        Assert.True(pauses.Max() - pauses.Min() > bound / 4, "they are not spread");
    }

    [Fact]
    public async Task Work_ThatFails_IsTriedAgainAfterEachPause_AndTheNextRunBeginsAnew()
    {
        var pipeline = Retry.Pipeline(_time, (e, failures) => _told.Add($"{failures} {e.Message}"));
        for (var run = 0; run < 2; run++)
        {
            var tries = new List<DateTimeOffset>();
            var running = pipeline.ExecuteAsync(
                _ =>
                {
                    tries.Add(_time.GetUtcNow());
                    return tries.Count switch
                    {
                        1 => throw new IOException("refused"),
                        2 => throw new OperationCanceledException("gave up"), // which nobody here has asked for
                        _ => ValueTask.CompletedTask,
                    };
                },
                TestContext.Current.CancellationToken).AsTask();
            Assert.InRange(await _time.ElapseAsync(typeof(EndlessRetry)), Retry.First / 2, Retry.First);
            Assert.InRange(await _time.ElapseAsync(typeof(EndlessRetry)), Retry.First, 2 * Retry.First);
            await running;

            Assert.True(tries[1] - tries[0] >= Retry.First / 2);
            Assert.True(tries[2] - tries[1] >= Retry.First);
        }

        Assert.Equal(["1 refused", "2 gave up", "1 refused", "2 gave up"], _told);
    }

    [Fact]
    public async Task Cancelled_InAPause_EndsAtOnce()
    {
        using var stop = new CancellationTokenSource();
        var running = Retry.Pipeline(_time, (e, _) => _told.Add(e.Message)).ExecuteAsync(static _ => throw new IOException("refused"), stop.Token).AsTask();

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        Assert.Equal(["refused"], _told);
    }

    [Fact]
    public async Task Cancelled_WhileItFails_EndsWithoutTheFailure()
    {
        using var stop = new CancellationTokenSource();
        var pipeline = Retry.Pipeline(_time, (e, _) => _told.Add(e.Message));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => pipeline.ExecuteAsync(
            async _ =>
            {
                await stop.CancelAsync();
                throw new IOException("broken off");
            },
            stop.Token).AsTask());
        Assert.Empty(_told);
    }
}
