using Pico.Tunnel.NetworkPaths;

namespace Pico.Tests.Tunnel.NetworkPaths;

/// <summary>The size of batches on lines of known rates, in simulated time. A tick is a microsecond.</summary>
public sealed class PacingTests
{
    private const long Second = 1_000_000;

    private Pacing _pacing = new(Second);
    private long _now = Second;

    [Theory]
    [InlineData(0.256, 4)]
    [InlineData(2, 4)]
    [InlineData(20, 32)]
    [InlineData(100, 128)]
    [InlineData(10_000, 4096)]
    public void Allowance_OfAFullLine_IsWhatItCarriesIn20Milliseconds(double megabits, int kibibytes)
    {
        Fill(megabits, Second);

        for (var i = 0; i < 50; i++)
        {
            Fill(megabits, Second / 10);
            Assert.Equal(kibibytes * 1024, _pacing.Allowance);
        }
    }

    [Fact]
    public void Allowance_OnAFastLine_PermitsWholeBatchesWithinAMegabyte()
    {
        for (var sent = 0; _pacing.Allowance < 128 * 1024; sent += _pacing.Allowance)
        {
            Assert.InRange(sent, 0, 1024 * 1024);
            _pacing.Record(_pacing.Allowance, _now += 20, waited: 0);
        }
    }

    [Fact]
    public void Allowance_OfALineThatBecomesThin_FollowsWithinTwoBatches()
    {
        Fill(100, Second);

        Fill(1, 2 * Second);

        Assert.Equal(Pacing.Min, _pacing.Allowance);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public void Allowance_WhileOnlyKeystrokesPass_Stays(int megabitsBefore)
    {
        if (megabitsBefore > 0)
            Fill(megabitsBefore, Second);
        var before = _pacing.Allowance;

        for (var i = 0; i < 100_000; i++)
            _pacing.Record(100, _now += Second / 100, waited: 0);

        Assert.Equal(before, _pacing.Allowance);
    }

    /// <summary>Writes full batches. Each waits until the line has carried it.</summary>
    private void Fill(double megabits, long duration)
    {
        for (var end = _now + duration; _now < end;)
        {
            var batch = Math.Min(_pacing.Allowance, 128 * 1024);
            var waited = (long)(batch * 8 / megabits);
            _pacing.Record(batch, _now += waited, waited);
        }
    }
}
