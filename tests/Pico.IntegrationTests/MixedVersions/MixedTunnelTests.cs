using System.Security.Cryptography;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>Flow control and resuming between the last release and today's programs.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedTunnelTests
{
    private const int Kill = 9;

    [Theory(Timeout = 900_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Tunnel_WithARelease_CarriesDataAfterAPause_AndOutlivesItsConnection(bool isServerOld)
    {
        var old = await ReleasedPrograms.GetAsync();
        await using var services = await TrafficServices.StartAsync();
        await using var server = ServerProcess.Launch(
            ServerAddresses.Free([]), isServerOld ? old : Surroundings.Here, "--cluster.bind-addr", isServerOld ? "127.0.0.1:0" : "");
        await server.WaitUntilReadyAsync();
        await using var line = new TcpRelay(server.Upstream.Port) { Path = new(TimeSpan.FromMilliseconds(50), BitsPerSecond: 1_000_000_000) }; // windows grow on it
        await using var agent = AgentProcess.Launch(
            new Uri($"ws://127.0.0.1:{line.Port}"), $"tcp/{services.Tcp}", isServerOld ? Surroundings.Here : old, "--connections", "1");
        await agent.Process.WaitUntilAsync("it has registered", token => Readiness.IsOkAsync(new(agent.Admin, "/ready"), token));
        await using var forward = await ForwardProcess.StartAsync(server.Proxy, "tcp", old);
        await using var connection = await RawConnection.ConnectAsync(new Uri($"tcp://127.0.0.1:{forward.Port}"));
        var text = RandomNumberGenerator.GetHexString(6_000_000);

        for (var round = 0; round < 2; round++)
        {
            var sending = connection.SendAsync(text);
            Assert.True(text == await connection.ReadTextAsync(text.Length), "other bytes came back");
            await sending;
            await Task.Delay(TimeSpan.FromSeconds(1.5), TimeProvider.System, TestContext.Current.CancellationToken); // long enough to count as idle
        }

        var (killed, todays) = isServerOld ? (server.Process, agent.Process) : (agent.Process, server.Process);
        killed.Signal(Kill);
        await todays.WaitForLogAsync("lost its connection");
    }
}
