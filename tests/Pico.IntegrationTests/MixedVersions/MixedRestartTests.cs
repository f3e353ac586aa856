using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A restarted server opens a new tunnel in place of a resume, whichever side is of the last release.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedRestartTests
{
    private const int Kill = 9;

    [Theory(Timeout = 900_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_ThatIsKilledAndStarted_GetsBothTunnelsBack_WithARelease(bool isServerOld)
    {
        var old = await ReleasedPrograms.GetAsync();
        await using var services = await TrafficServices.StartAsync();
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), isServerOld ? old : Surroundings.Here, "--cluster.bind-addr", "127.0.0.1:0");
        await server.WaitUntilReadyAsync();
        await using var agent = AgentProcess.Launch(server.Upstream, $"tcp/{services.Tcp}", isServerOld ? Surroundings.Here : old);
        await WaitForBothAsync(server);

        server.Process.Signal(Kill);
        await server.Process.DisposeAsync();
        await server.RestartAsync();

        await WaitForBothAsync(server);
        await using var forward = await ForwardProcess.StartAsync(server.Proxy, "tcp", old);
        await using var connection = await RawConnection.ConnectAsync(new Uri($"tcp://127.0.0.1:{forward.Port}"));
        await connection.SendAsync("back");
        Assert.Equal("back", await connection.ReadTextAsync(4));
    }

    private static Task WaitForBothAsync(ServerProcess server) =>
        server.Process.WaitUntilAsync("both tunnels have registered", () => server.Process.Log.AsSpan().Count("registered tcp") == 2);
}
