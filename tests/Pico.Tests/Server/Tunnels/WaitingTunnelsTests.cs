using Pico.Server.Tunnels;

namespace Pico.Tests.Server.Tunnels;

/// <summary>How a full node finds a waiting tunnel that can give up its place.</summary>
public sealed class WaitingTunnelsTests
{
    private const int Fleet = 10_000;
    private const int MaxExamined = WaitingTunnels<Waiting>.MaxExamined;

    private readonly WaitingTunnels<Waiting> _waiting;
    private int _examined;

    public WaitingTunnelsTests() => _waiting = new(tunnel => tunnel.Identity, tunnel =>
    {
        _examined++;
        return tunnel.IsIdle;
    });

    [Fact]
    public void Search_AmongBusyTunnels_ExaminesOnlyAFew()
    {
        AddBusy();
        _examined = 0;

        Assert.Null(_waiting.TakeIdle("acme"));
        Assert.Null(_waiting.TakeIdle("another"));
        Assert.Null(_waiting.TakeIdle(null));

        Assert.Equal(2 * MaxExamined, _examined);
    }

    [Theory]
    [InlineData("acme")]
    [InlineData(null)]
    public void IdleTunnel_AmongBusyOnes_IsFoundAtOnce_AndOnlyOnce(string? identity)
    {
        AddBusy();
        var idle = new Waiting("acme") { IsIdle = true };
        _waiting.Add(idle);
        AddBusy();

        Assert.Null(_waiting.TakeIdle("another"));
        Assert.Same(idle, _waiting.TakeIdle(identity));
        Assert.Null(_waiting.TakeIdle("acme"));
        Assert.Null(_waiting.TakeIdle(null));
    }

    [Fact]
    public void Tunnel_WhoseStreamsEndWhileItWaits_IsFoundWithinARound()
    {
        var last = AddBusy()[^1];
        last.IsIdle = true;

        var found = Enumerable.Range(0, (Fleet / MaxExamined) + 1).Select(_ => _waiting.TakeIdle(null)).OfType<Waiting>();

        Assert.Equal([last], [.. found]);
    }

    [Fact]
    public void Tunnel_ThatHasResumed_IsNotFound()
    {
        var tunnel = new Waiting("acme") { IsIdle = true };
        _waiting.Add(tunnel);
        _waiting.Add(tunnel);

        _waiting.Remove(tunnel);

        Assert.Null(_waiting.TakeIdle("acme"));
        Assert.Null(_waiting.TakeIdle(null));
    }

    private Waiting[] AddBusy()
    {
        Waiting[] busy = [.. Enumerable.Range(0, Fleet).Select(_ => new Waiting("acme"))];
        foreach (var tunnel in busy)
            _waiting.Add(tunnel);
        return busy;
    }

    private sealed class Waiting(string identity)
    {
        public string Identity => identity;

        public bool IsIdle { get; set; }
    }
}
