using Pico.Tunnel.Transports;

namespace Pico.Tests.Tunnel.Transports;

/// <summary>When a host counts as dead, by what Linux reports second by second.</summary>
public sealed class PeerSilenceTests
{
    /// <summary>When Linux sends a segment again, in seconds after the first try.</summary>
    private static readonly double[] Retransmissions = [0.2, 0.6, 1.4, 3, 6.2, 12.6, 25.4, 51, 102, 204];

    [Theory]
    [InlineData(0)]
    [InlineData(59)]
    public void Host_ThatDiesWithDataInFlight_IsDeadAMinuteLater_HoweverLongItWasIdleBefore(int idleSeconds) =>
        Assert.Equal(60, FindDeath(second => new(true, TimeSpan.FromSeconds(idleSeconds + second), Retransmitted(second), 0)));

    [Fact]
    public void Host_ThatIsAwayForLessThanAMinute_AgainAndAgain_IsAlive() =>
        Assert.Null(FindDeath(second => new(true, TimeSpan.FromSeconds(second % 52), (uint)(second / 52 * 8) + Retransmitted(second % 52), 0)));

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void Peer_ThatOnlyStopsReading_IsAlive_EvenIfSomeAnswersGetLost(int lost)
    {
        var period = 120 * (lost + 1);
        Assert.Null(FindDeath(second => new(true, TimeSpan.FromSeconds(second % period), 0, second % period / 120)));
    }

    [Fact]
    public void Peer_ThatDropsDataForLackOfMemory_ButAnswers_IsAlive() =>
        Assert.Null(FindDeath(second => new(true, TimeSpan.FromSeconds(second % 120), (uint)(second / 120), 0)));

    [Fact]
    public void Peer_ThatStopsReading_AndDiesThen_IsDeadAfterThreeProbes() =>
        Assert.Equal(360, FindDeath(second => new(true, TimeSpan.FromSeconds(second), 0, second / 120)));

    [Fact]
    public void IdleConnection_IsLeftToKeepAlive() =>
        Assert.Null(FindDeath(second => new(false, TimeSpan.FromSeconds(second), 0, second / 10)));

    [Fact]
    public void Counters_ThatAKernelOnlyPretendsToHave_AreUnknown()
    {
        // What gVisor fills in: the state, the retransmission time-out, the round trip and the congestion window.
        var info = new byte[232];
        (info[0], info[8], info[68], info[80]) = (1, 200, 50, 10);

        Assert.False(TcpState.HasCounters(info));
    }

    private static uint Retransmitted(int second) => (uint)Retransmissions.Count(at => at <= second);

    private static int? FindDeath(Func<int, TcpDelivery> kernel)
    {
        var silence = default(PeerSilence);
        for (var second = 0; second < 3600; second++)
        {
            if (silence.Record(kernel(second), TimeSpan.FromSeconds(second)))
                return second;
        }

        return null;
    }
}
