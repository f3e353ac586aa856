using Pico.Tunnel.NetworkPaths;

namespace Pico.Tests.Tunnel.NetworkPaths;

/// <summary>On a path of 40 ms. A tick is a millisecond, and rates are in Mbit/s.</summary>
public sealed class BbrChoiceTests
{
    private const int Path = 40;
    private const int Tick = 10;
    private const double BytesInMegabit = 125_000;
    private const double SegmentBytes = 1448;

    private readonly BbrChoice _choice = new(second: 1000);
    private long _now;
    private double _segments = uint.MaxValue - 1000.0; // the kernel's counter wraps around in each test
    private double _retransmissions;
    private int _changes;

    [Theory]
    [InlineData(10, 20)]
    [InlineData(10, 300)]
    [InlineData(50, 20)]
    [InlineData(50, 100)]
    public void Bbr_AloneOnALossyLine_EmptiesItsQueueAndKeepsItsSpeed(double line, double longestQueue)
    {
        var (queue, carried) = (longestQueue, 0.0);
        while (_now < 60_000)
        {
            // Unbraked, it would keep the queue full.
            var sent = Math.Min(1.25 * line, _choice.Limit / BytesInMegabit);
            var delivered = queue > 0 ? line : Math.Min(sent, line);
            queue = Math.Clamp(queue + (Tick * (sent - line) / line), 0, longestQueue);
            carried += delivered * Tick;
            Step(Math.Min(sent, delivered), percentLost: 1, queue);
        }

        Assert.Equal(0, _changes);
        Assert.InRange(carried / _now, 0.9 * line, line);
    }

    [Theory]
    [InlineData(10, 15, 20)]
    [InlineData(50, 1, 20)]
    [InlineData(10, 0.5, 300)]
    public void Bbr_BehindAQueueThatOthersKeepFull_IsLeftForGood(double rate, double percentLost, double queue)
    {
        Run(seconds: 8, rate, percentLost, queue);
        Assert.True(_choice.HasLeft);

        Run(seconds: 300, rate / 3, percentLost: 0.5, queue);

        Assert.Equal(1, _changes);
    }

    [Theory]
    [InlineData(0, 300, 0)]
    [InlineData(1, 0, 0)]
    [InlineData(1, 12, 4)]
    public void Bbr_WithoutLossBehindAQueue_IsNeitherBrakedNorLeft(double percentLost, double delay, uint jitter)
    {
        Run(seconds: 60, rate: 50, percentLost, delay, jitter);

        Assert.Equal((0, BbrBrake.Off), (_changes, _choice.Limit));
    }

    [Fact]
    public void Bbr_OnAThinLineThatOverflows_IsLeftAtOnceAndNothingIsLimited()
    {
        Run(seconds: 0.3, rate: 2, percentLost: 10, queue: 100);
        Assert.True(_choice.HasLeft);

        Run(seconds: 10, rate: 2, percentLost: 10, queue: 100);

        Assert.Equal((1, BbrBrake.Off), (_changes, _choice.Limit));
    }

    [Fact]
    public void Bbr_AfterOneBurstOfLoss_IsKept()
    {
        Run(seconds: 0.4, rate: 50, percentLost: 50, queue: 100);
        Run(seconds: 60, rate: 50, percentLost: 1, queue: 0);

        Assert.Equal((0, BbrBrake.Off), (_changes, _choice.Limit));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(0, true)]
    public void Bbr_ThatWasLeft_IsTakenAgainOnlyForLossWithoutAQueue(double percentLost, bool staysLeft)
    {
        Run(seconds: 4, rate: 10, percentLost: 1, queue: 20);

        Run(seconds: 4, rate: 2.5, percentLost, queue: 0);

        Assert.Equal(staysLeft, _choice.HasLeft);
    }

    [Theory]
    [InlineData(20, 875_000)]
    [InlineData(0, BbrBrake.Off)]
    public void Cubic_AfterALoss_IsHeldOnlyIfAQueueHasOverflowed(double queue, uint limit)
    {
        Run(seconds: 4, rate: 10, percentLost: 1, queue: 20);
        Run(seconds: 4, rate: 10, percentLost: 0, queue);

        Run(seconds: 0.2, rate: 10, percentLost: 2, queue);

        Assert.Equal((true, limit), (_choice.HasLeft, _choice.Limit));
    }

    [Fact]
    public void Bbr_OnALineWithMuchRandomLoss_IsNotLeftASecondTime()
    {
        RunUntilChange(rate: 50, percentLost: 5);
        RunUntilChange(rate: 1, percentLost: 5);
        Assert.InRange(_now, 0, 5000);
        Assert.InRange(_choice.Limit / BytesInMegabit, 1, 2);

        Run(seconds: 300, rate: 50, percentLost: 5, queue: 0);

        Assert.Equal((2, BbrBrake.Off), (_changes, _choice.Limit));
    }

    [Fact]
    public void Bbr_AtAProviderThatDropsWithoutAQueue_IsTriedOnlyBrieflyOnceAMinute()
    {
        for (var i = 0; i < 3; i++)
        {
            Assert.InRange(RunUntilChange(rate: 5, percentLost: 6), 0, 1500);
            Assert.InRange(RunUntilChange(rate: 3, percentLost: 2), 60_000, 65_000);
        }
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(61, false)]
    public void Bbr_ThatWasLeft_IsTakenAgainAfterALongRest(int seconds, bool staysLeft)
    {
        Run(seconds: 4, rate: 10, percentLost: 1, queue: 20);

        _now += seconds * 1000;
        Step(rate: 10, percentLost: 0, queue: 0);

        Assert.Equal(staysLeft, _choice.HasLeft);
    }

    [Theory]
    [InlineData(0, 100)]
    [InlineData(300, 340)]
    public void IsDue_AfterARoundTrip_ButAtMostTenTimesASecond(double queue, long step)
    {
        Step(rate: 10, percentLost: 0, queue);

        Assert.False(_choice.IsDue(_now + step - 1));
        Assert.True(_choice.IsDue(_now + step + 1));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(50)]
    public void Bbr_ThatTheKernelDoesNotLetGo_SharesTheLineWithAnOrdinaryConnection(double line)
    {
        const double Queue = 20;
        const double RoundTrip = (Path + Queue) / 1000;
        while (!_choice.HasLeft)
            Step(line, percentLost: 15, Queue);
        _choice.RecordRefusal();
        var (start, other, carried, lostUntil) = (_now, line / 2, 0.0, 0.0);

        while (_now - start < 120_000)
        {
            // BBR sends all that its limit permits. The other connection uses Reno.
            var own = Math.Min(line, _choice.Limit / BytesInMegabit);
            other += SegmentBytes / BytesInMegabit / RoundTrip * (Tick / 1000.0 / RoundTrip);
            var overflows = own + other > line && _now >= lostUntil;
            if (overflows)
                (other, lostUntil) = (other / 2, _now + Path + Queue);
            carried += own * Tick;
            Step(own, percentLost: overflows ? 100 : 0, Queue);
        }

        Assert.InRange(carried / (_now - start), 0.25 * line, 0.5 * line);
    }

    /// <summary>Gives the milliseconds until the algorithm changes on a line without a queue.</summary>
    private long RunUntilChange(double rate, double percentLost)
    {
        var (start, changes) = (_now, _changes);
        while (_changes == changes && _now - start < 300_000)
            Step(rate, percentLost, queue: 0);
        return _now - start;
    }

    private void Run(double seconds, double rate, double percentLost, double queue, uint jitter = 0)
    {
        for (var end = _now + (seconds * 1000); _now < end;)
            Step(rate, percentLost, queue, jitter);
    }

    private void Step(double rate, double percentLost, double queue, uint jitter = 0)
    {
        var segments = rate * BytesInMegabit * Tick / 1000 / SegmentBytes;
        (_now, _segments, _retransmissions) = (_now + Tick, _segments + segments, _retransmissions + (segments * percentLost / 100));
        if (!_choice.IsDue(_now))
            return;
        var hadLeft = _choice.HasLeft;
        var sample = new TcpSample(
            (long)(rate * BytesInMegabit), unchecked((uint)(long)_segments), (uint)_retransmissions, (uint)((Path + queue) * 1000), Path * 1000, jitter * 1000);
        _choice.Record(sample, _now);
        _changes += hadLeft == _choice.HasLeft ? 0 : 1;
    }
}
