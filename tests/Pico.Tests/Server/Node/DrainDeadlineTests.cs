using Pico.Server.Node;

namespace Pico.Tests.Server.Node;

/// <summary>Which of the options' time and the pod's deadline ends a drain.</summary>
public sealed class DrainDeadlineTests : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(600);
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);

    private readonly TestClock _time = new();
    private readonly DrainDeadline _deadline;

    public DrainDeadlineTests() => _deadline = new DrainDeadline(_time);

    public void Dispose() => _deadline.Dispose();

    [Theory]
    [InlineData(615, 0, 600, 600)] // as the chart sets it
    [InlineData(60, 0, 58, 60)]
    [InlineData(60, 3600, 58, 60)] // this machine's clock is ahead
    [InlineData(60, -3600, 58, 60)] // or behind
    public void Drain_OfADeletedPod_EndsAtTheEarlierTime(int gracePeriod, int clockAhead, int over, int until)
    {
        _deadline.Shorten(At(gracePeriod - clockAhead), TimeSpan.FromSeconds(gracePeriod));
        _deadline.Begin(Limit);

        Assert.Equal(At(until), _deadline.Until);
        AssertIsOverAt(over);
        Assert.Equal(gracePeriod < Limit.TotalSeconds, _deadline.HalfOver.IsCancellationRequested);
    }

    [Fact]
    public void Deadline_ThatMovesCloserDuringTheDrain_Counts_AndALaterOneDoesNot()
    {
        _deadline.Begin(Limit);
        _time.Advance(TimeSpan.FromSeconds(100));

        Assert.True(_deadline.Shorten(At(120), TimeSpan.FromSeconds(120)));
        Assert.False(_deadline.Shorten(At(615), TimeSpan.FromSeconds(615)));

        Assert.Equal((At(120), TimeSpan.FromSeconds(18)), (_deadline.Until, _deadline.Left));
        AssertIsOverAt(118);
    }

    [Fact]
    public void Pod_DeletedLongAfterTheDrainBegan_HasItsWholeGracePeriod()
    {
        _deadline.Begin(Limit);
        _time.Advance(TimeSpan.FromSeconds(100));

        _deadline.Shorten(At(130), TimeSpan.FromSeconds(30));

        AssertIsOverAt(128);
    }

    [Fact]
    public void Deadline_ThatHasPassed_BeforeTheSignalComes_LeavesTheWholeGracePeriod()
    {
        _deadline.Shorten(At(5), TimeSpan.FromSeconds(5));
        _time.Advance(Limit);
        Assert.False(_deadline.Over.IsCancellationRequested);

        _deadline.Begin(Limit);

        Assert.False(_deadline.Shorten(At(5), TimeSpan.FromSeconds(5)));
        AssertIsOverAt(603);
    }

    private DateTimeOffset At(int second) => _time.Start.AddSeconds(second);

    private void AssertIsOverAt(int second)
    {
        _time.Advance(At(second) - _time.GetUtcNow() - Tick);
        Assert.False(_deadline.Over.IsCancellationRequested);
        _time.Advance(Tick);
        Assert.True(_deadline.Over.IsCancellationRequested);
    }
}
