using System.Net;
using System.Net.Sockets;
using System.Text;
using Pico.Agent.Tunnels;
using Pico.Tests.Fixtures.Agent;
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

    [Theory(Timeout = 180_000)]
    [InlineData(1_500_000)]
    [InlineData(8_000_000)] // the client's FIN is still behind unread data
    public async Task Agent_ThatStops_DeliversAnUploadToASlowService(int length)
    {
        var time = new TestClock();
        using var service = new TcpListener(IPAddress.Loopback, 0);
        await using var site = await Site.StartAsync(configure: options => options.Proxy.Ports = [PortClients.Port("db")]);
        var (agent, client, served) = await ConnectAsync(site, service, time);
        var sending = SendAndCloseAsync();
        await served.ExpectAsync("\0");

        var stopped = agent.StopAsync();
        await time.RunUntilAsync(Eventually.TrueAsync(() => time.GetUtcNow() - time.Start > TimeSpan.FromSeconds(8)), speed: 5);

        using var received = new MemoryStream();
        await served.CopyToAsync(received, PortClients.Stop);
        await served.DisposeAsync();
        Assert.Equal(length - 1, received.Length);
        await time.RunUntilAsync(Task.WhenAll(sending, stopped), speed: 5);

        async Task SendAndCloseAsync()
        {
            await using (client)
                await client.WriteAsync(new byte[length], PortClients.Stop);
        }
    }

    [Theory(Timeout = 180_000)]
    [InlineData("")]
    [InlineData("query")]
    public async Task Agent_ThatStops_DoesNotWaitForAnIdleConnection(string said)
    {
        var time = new TestClock();
        using var service = new TcpListener(IPAddress.Loopback, 0);
        await using var site = await Site.StartAsync(configure: options => options.Proxy.Ports = [PortClients.Port("db")]);
        var (agent, client, served) = await ConnectAsync(site, service, time);
        await using (client)
        await using (served)
        {
            await client.WriteAsync(Encoding.ASCII.GetBytes(said), PortClients.Stop);
            await served.ExpectAsync(said);

            await time.RunUntilAsync(agent.StopAsync(), speed: 5);
        }

        Assert.InRange(time.GetUtcNow() - time.Start, TimeSpan.Zero, Site.Patience / 2); // a quarter of the grace period
    }

    private static async Task<(RunningAgent Agent, NetworkStream Client, NetworkStream Served)> ConnectAsync(Site site, TcpListener service, TestClock time)
    {
        service.Start();
        var agent = await site.AddAgentAsync("db", ((IPEndPoint)service.LocalEndpoint).Port, scheme: "tcp", time: time);
        var client = await PortClients.ConnectAsync((await site.Cluster[0].PortAsync("db")).Port);
        await client.WriteAsync("?"u8.ToArray(), PortClients.Stop);
        while (true)
        {
            // The agent's own probe of the service closes at once.
            var served = new NetworkStream(await service.AcceptSocketAsync(PortClients.Stop), ownsSocket: true);
            if (await Record.ExceptionAsync(() => served.ExpectAsync("?")) is null)
                return (agent, client, served);
            await served.DisposeAsync();
        }
    }
}
