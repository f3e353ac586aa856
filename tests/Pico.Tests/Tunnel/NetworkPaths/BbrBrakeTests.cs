using Pico.Tunnel.NetworkPaths;

namespace Pico.Tests.Tunnel.NetworkPaths;

public sealed class BbrBrakeTests
{
    private const long Rate = 10_000_000;

    private BbrBrake _brake = new();

    [Theory]
    [InlineData(true, true, 8_500_000)]
    [InlineData(true, false, BbrBrake.Off)]
    [InlineData(false, true, BbrBrake.Off)]
    public void Limit_FallsBelowTheRate_OnlyForLossBehindAQueue(bool hasQueue, bool hasLoss, uint limit)
    {
        _brake.Record(Rate, hasQueue, hasLoss);

        Assert.Equal(limit, _brake.Limit);
    }

    [Fact]
    public void Limit_WhenTheQueueIsGone_IsNearlyTheRateAgain()
    {
        _brake.Record(Rate, hasQueue: true, hasLoss: true);
        for (var i = 0; i < 4; i++)
            _brake.Record(_brake.Limit, hasQueue: true, hasLoss: false);
        Assert.InRange(_brake.Limit, 0, Rate / 2);

        _brake.Record(_brake.Limit, hasQueue: false, hasLoss: false);

        Assert.InRange(_brake.Limit, 0.9 * Rate, 0.95 * Rate);
        Assert.False(_brake.IsInVain);
    }

    [Fact]
    public void Brake_ThatAQueueOutlasts_StaysLowUntilBbrHasForgottenItsRate()
    {
        for (var i = 0; i < 8; i++)
            _brake.Record(Rate, hasQueue: true, hasLoss: true);

        for (var i = 0; i < 10; i++)
        {
            Assert.False(_brake.IsInVain);
            _brake.Record(_brake.Limit, hasQueue: false, hasLoss: false);
            Assert.InRange(_brake.Limit, Rate / 4, Rate / 3);
        }

        Assert.True(_brake.IsInVain);
    }

    [Theory]
    [InlineData(1, 4)]
    [InlineData(3, 6)]
    [InlineData(6, 10)]
    public void Brake_BesideAQueueThatComesAndGoes_GivesUpBeforeTheTunnelCrawls(int stepsWithQueue, int period)
    {
        for (var step = 0; !_brake.IsInVain; step++)
        {
            Assert.InRange(step, 0, 1000);
            _brake.Record(Math.Min(Rate, _brake.Limit), hasQueue: step % period < stepsWithQueue, hasLoss: step == 0);
        }

        Assert.InRange(_brake.Limit, Rate / 5, Rate / 3);
    }

    [Fact]
    public void Limit_OfALineThatHasBecomeFaster_FollowsAndEnds()
    {
        _brake.Record(Rate, hasQueue: true, hasLoss: true);

        RunWithoutQueue(steps: 25);
        Assert.InRange(_brake.Limit, 10 * Rate, 20 * Rate);

        RunWithoutQueue(steps: 25);
        Assert.Equal(BbrBrake.Off, _brake.Limit);
    }

    [Fact]
    public void Limit_WhenTheKernelHasMeasuredNothing_StillLetsBytesThrough()
    {
        _brake.Record(rate: 0, hasQueue: true, hasLoss: true);

        Assert.Equal(16 * 1024u, _brake.Limit);
    }

    private void RunWithoutQueue(int steps)
    {
        for (var i = 0; i < steps; i++)
            _brake.Record(_brake.Limit, hasQueue: false, hasLoss: true);
    }
}
