namespace Pico.Tests.Fixtures;

public sealed class PacedClockTests
{
    private static readonly TimeSpan Beat = TimeSpan.FromMilliseconds(5);

    private readonly TestClock _real = new();

    [Theory]
    [InlineData(1, 1000)]
    [InlineData(0.5, 1000)]
    [InlineData(0.125, 4000)]
    public void Timer_OfASecond_FiresLaterWhileThreadsAreStarved(double share, int realMilliseconds)
    {
        var (clock, hasFired) = (new PacedClock(_real), false);
        using var timer = clock.CreateTimer(_ => hasFired = true, null, TimeSpan.FromSeconds(1), Timeout.InfiniteTimeSpan);

        clock.RecordBeat(share);
        for (var beats = 0; !hasFired && beats < 10_000; beats++)
        {
            _real.Advance(Beat);
            clock.RecordBeat(share);
        }

        Assert.Equal(TimeSpan.FromMilliseconds(realMilliseconds), _real.GetUtcNow() - _real.Start);
    }

    [Fact]
    public void Process_ThatStandsStill_LosesOneStep()
    {
        var clock = new PacedClock(_real);
        var began = clock.GetTimestamp();

        _real.Advance(TimeSpan.FromMinutes(1));
        clock.RecordBeat(share: 1);

        Assert.InRange(clock.GetElapsedTime(began), Beat, 3 * Beat);
    }
}
