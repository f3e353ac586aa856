using Pico.Agent.Tunnels;
using Pico.Tests.Fixtures.Server;

namespace Pico.Tests.Agent.Tunnels;

/// <summary>The only agent of an endpoint stops at a real server.</summary>
public sealed class DepartureTests
{
    [Fact]
    public async Task Agent_WhoseClockStandsStill_EndsWhenItsLastRequestDoes()
    {
        var cancel = TestContext.Current.CancellationToken;
        var (arrived, release) = (new TaskCompletionSource(), new TaskCompletionSource());
        var time = new TestClock();
        await using var site = await Site.StartAsync();
        var port = await site.AddServiceAsync("last", _ =>
        {
            arrived.SetResult();
            return release.Task;
        });
        var agent = await site.AddAgentAsync("web", port, time: time);
        var answer = site.AskAsync("GET web/");
        await arrived.Task.WaitAsync(Site.Patience, PacedClock.Shared, cancel);

        var stopped = agent.StopAsync();
        Assert.Equal(Pico.Tunnel.DrainTimes.LongStreamGrace, await time.WhenTimerAsync(typeof(Departure)));
        Assert.False(stopped.IsCompleted);
        release.SetResult();

        Assert.Equal("200", (await answer).Outcome);
        await stopped.WaitAsync(Site.Patience, PacedClock.Shared, cancel);
    }

    [Fact]
    public async Task Agent_ThatStops_LogsHowSoonItCanCloseTcpConnections()
    {
        await using var site = await Site.StartAsync();
        var agent = await site.AddAgentAsync("db", await site.AddServiceAsync(), scheme: "tcp");

        await agent.StopAsync();

        await site.AgentLog.WaitForAsync(
            "TCP connections, WebSockets and event streams (including new ones) may be closed at any time after 3 s", Site.Patience);
    }
}
