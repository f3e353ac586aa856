using System.Net.Sockets;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Operation;

/// <summary>The agent's own port in a real process, because only that takes its timeouts from the timer thread.</summary>
public sealed class AgentPortTests(ITestOutputHelper output)
{
    [Fact(Timeout = 180_000)]
    [Slow(OnlyWaits = true)]
    public async Task SilentClient_IsClosedAfterTheRequestTimeout()
    {
        await using var agent = AgentProcess.Launch(new($"ws://127.0.0.1:{Ports.Free()}"), "web/9");
        await agent.Process.WaitUntilAsync("the agent listens", token => Readiness.IsOkAsync(new(agent.Admin, "/health"), token));
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        var start = TimeProvider.System.GetTimestamp();
        await client.ConnectAsync(agent.Admin.Host, agent.Admin.Port, TestContext.Current.CancellationToken);

        Assert.Equal(0, await client.ReceiveAsync(new byte[1], TestContext.Current.CancellationToken));

        // The timeout is 5 s, and the timer thread may fire a tenth early.
        var seconds = TimeProvider.System.GetElapsedTime(start).TotalSeconds;
        output.WriteLine($"Closed after {seconds:F2} s.");
        Assert.InRange(seconds, 4.5, 60);
        Assert.True(await Readiness.IsOkAsync(new(agent.Admin, "/health"), TestContext.Current.CancellationToken));
    }
}
