using Pico.Tunnel.NetworkPaths;

namespace Pico.Tests.Tunnel.NetworkPaths;

/// <summary>A tick is a millisecond.</summary>
public sealed class CubicHoldTests
{
    private const long Rate = 1_000_000;

    private CubicHold _hold = new(second: 1000, since: 0);

    [Theory]
    [InlineData(2000, 1000)]
    [InlineData(60_000, 3000)]
    public void Limit_AfterAnOverflow_HoldsForHalfTheTimeSinceTheLastButNotLong(long overflowAt, long holds)
    {
        _hold.Record(Rate, hasOverflowed: true, overflowAt);
        _hold.Record(Rate / 2, hasOverflowed: true, overflowAt + holds - 1);
        Assert.Equal(700_000u, _hold.Limit);

        _hold.Record(Rate, hasOverflowed: false, overflowAt + holds);

        Assert.Equal(BbrBrake.Off, _hold.Limit);
    }
}
