using Pico.Agent.Dialing;
using Pico.Core.Customers;
using Pico.Tunnel;
using Pico.Tunnel.Protocol;

namespace Pico.Tests.Agent.Dialing;

/// <summary>The pause before each kind of dial.</summary>
public sealed class DialRuleTests
{
    private static readonly DialRule Rule = new(TimeSpan.FromMilliseconds(250), TimeSpan.FromSeconds(15));

    [Theory]
    [InlineData(nameof(Setback.NoTunnel), 0, "0.25 0.5 1 2 4 8 15 15 15")]
    [InlineData(nameof(Setback.NotTaken), 0, "0.1 0.2 0.4 0.5 0.5 0.5 0.5 0.5 0.5")]
    [InlineData(nameof(Setback.NotTaken), 10, "0.1 0.2 0.4 0.8 1.6 2 2 2 2")]
    [InlineData(nameof(Setback.NotKnown), 0, "0.1 0.2 0.4 0.8 1.6 3.2 6.4 12.8 15")]
    [InlineData(nameof(Setback.Spare), 0, "15 15 15 15 15 15 15 15 15")]
    public void Bound_DoublesUpToItsCap(string setback, int elapsed, string expected)
    {
        var bounds = Enumerable.Range(1, 9).Select(count => Pause(Enum.Parse<Setback>(setback), count, chance: 1, elapsed));

        Assert.Equal(expected, string.Join(' ', bounds));
    }

    [Theory]
    [InlineData(TunnelError.Unauthorized, false, 30, 60)]
    [InlineData(TunnelError.TokenExpired, false, 30, 60)]
    [InlineData(TunnelError.Unauthorized, true, 8, 13)]
    public void RejectedCredential_IsRetriedSlowly(TunnelError error, bool isSecret, double least, double most)
    {
        var setback = DialRule.FindRejection(new TunnelException(error, "no"), new Credential(isSecret ? CustomerSecret.Create() : "token"))!.Value;

        Assert.Equal((least, most), (Pause(setback, count: 1, chance: 0), Pause(setback, count: 1, chance: 1)));
    }

    [Fact]
    public void FiveHundredAgents_ThatLostTheSameServer_ComeBackSpread()
    {
        var random = TestSeed.CreateRandom();
        // The server was gone for 30 s: when is each agent's first try after that?
        var returns = new List<double>();
        for (var agent = 0; agent < 500; agent++)
        {
            var clock = 0.0;
            for (var count = 1; clock < 30; count++)
                clock += Pause(Setback.NoTunnel, count, random.NextDouble());
            returns.Add(clock - 30);
        }

        var perSecond = returns.GroupBy(t => (int)t).Max(g => g.Count());
        Assert.All(returns, t => Assert.InRange(t, 0, 15));
        // Evenly over the cap it would be 33 in each second; all at once, 500.
        Assert.InRange(perSecond, 1, 120);
    }

    private static double Pause(Setback setback, int count, double chance, int elapsed = 0) =>
        Math.Round(Rule.Pause(setback, count, TimeSpan.FromSeconds(elapsed), isHurried: false, chance).TotalSeconds, 3);
}
