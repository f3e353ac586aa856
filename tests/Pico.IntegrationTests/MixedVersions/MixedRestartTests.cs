using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>From 0.4.0 on, a server opens a new tunnel in place of a resume. With an earlier release, the agent is refused and dials again.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedRestartTests
{
    private const int Kill = 9;

    [Theory(Timeout = 900_000)]
    [InlineData(ReleasedPrograms.Fourth, true)]
    [InlineData(ReleasedPrograms.Fourth, false)]
    [InlineData(ReleasedPrograms.Fifth, true)]
    [InlineData(ReleasedPrograms.Fifth, false)]
    [InlineData(ReleasedPrograms.Sixth, true)]
    [InlineData(ReleasedPrograms.Sixth, false)]
    [InlineData(ReleasedPrograms.Seventh, true)]
    [InlineData(ReleasedPrograms.Eighth, true)]
    [InlineData(ReleasedPrograms.Ninth, true)]
    [InlineData(ReleasedPrograms.Tenth, true)]
    [InlineData(ReleasedPrograms.Eleventh, true)]
    [InlineData(ReleasedPrograms.Twelfth, true)]
    [InlineData(ReleasedPrograms.Thirteenth, true)]
    [InlineData(ReleasedPrograms.Fourteenth, true)]
    [InlineData(ReleasedPrograms.Fifteenth, true)]
    [InlineData(ReleasedPrograms.Seventh, false)]
    [InlineData(ReleasedPrograms.Eighth, false)]
    [InlineData(ReleasedPrograms.Ninth, false)]
    [InlineData(ReleasedPrograms.Tenth, false)]
    [InlineData(ReleasedPrograms.Eleventh, false)]
    [InlineData(ReleasedPrograms.Twelfth, false)]
    [InlineData(ReleasedPrograms.Thirteenth, false)]
    [InlineData(ReleasedPrograms.Fourteenth, false)]
    [InlineData(ReleasedPrograms.Fifteenth, false)]
    public async Task Server_ThatIsKilledAndStarted_GetsBothTunnelsBack_WithARelease(string release, bool isServerOld)
    {
        var old = await ReleasedPrograms.GetAsync(release);
        await using var services = await TrafficServices.StartAsync();
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), isServerOld ? old : Surroundings.Here, "--cluster.bind-addr", "127.0.0.1:0");
        await server.WaitUntilReadyAsync();
        await using var agent = AgentProcess.Launch(server.Upstream, $"tcp/{services.Tcp}", isServerOld ? Surroundings.Here : old);
        await WaitForBothAsync(server);

        server.Process.Signal(Kill);
        await server.Process.DisposeAsync();
        await server.RestartAsync();

        await WaitForBothAsync(server);
        if (release == ReleasedPrograms.Fourth)
            await agent.Process.WaitForLogAsync(": it cannot be resumed");
        await using var forward = await ForwardProcess.StartAsync(server.Proxy, "tcp", old);
        await using var connection = await RawConnection.ConnectAsync(new Uri($"tcp://127.0.0.1:{forward.Port}"));
        await connection.SendAsync("back");
        Assert.Equal("back", await connection.ReadTextAsync(4));
    }

    private static Task WaitForBothAsync(ServerProcess server) =>
        server.Process.WaitUntilAsync("both tunnels have registered", () => server.Process.Log.AsSpan().Count("registered tcp") == 2);
}
