using Pico.TestSupport.Lines;

namespace Pico.IntegrationTests.Distance;

/// <summary>The rules of the line that the tests and the benchmark rely on.</summary>
public sealed class BottleneckTests
{
    [Fact]
    public void Burst_LeavesAtTheRate_UntilTheQueueIsFull()
    {
        var line = new Bottleneck(new(RoundTripMilliseconds: 50, Megabits: 0.4), new(1));

        // A packet of 1,500 bytes takes 30 ms.
        Assert.Equal([55, 85, 115, null], Enumerable.Range(0, 4).Select(_ => line.Admit(TimeSpan.Zero, 1500)?.TotalMilliseconds));
        Assert.Equal(116, line.Admit(TimeSpan.Zero, 50)?.TotalMilliseconds);
        Assert.Equal(1055, line.Admit(TimeSpan.FromSeconds(1), 1500)?.TotalMilliseconds);
    }

    [Fact]
    public void Loss_TakesItsShare()
    {
        var line = new Bottleneck(new(RoundTripMilliseconds: 50, Megabits: 50, LossPercent: 1), new(1));

        Assert.InRange(Enumerable.Range(0, 100_000).Count(i => line.Admit(TimeSpan.FromMilliseconds(i), 1500) is null), 900, 1100);
    }
}
