using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A connection of <c>forward</c> whose server is killed or replaced, with a program of the last release in one place.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedSessionTests
{
    [Theory(Timeout = 900_000)]
    [InlineData("forward")]
    [InlineData("agent")]
    [InlineData("first server")]
    [InlineData("second server")]
    public async Task Connection_GoesOnAfterACrash_AndTheServiceNeverSeesASecond(string oldPlace)
    {
        var old = await ReleasedPrograms.GetAsync();
        await using var service = RawService.Echoing();
        await using var scene = new CrashScene();
        await scene.StartAsync($"tcp://127.0.0.1:{service.Port}", Of("first server"), Of("agent"), Of("forward"));
        await using var client = await scene.ConnectAsync();
        await EchoAsync();
        var served = service.Connections;

        await scene.CrashAsync(Of("second server"));

        await EchoAsync();
        Assert.Equal(served, service.Connections);

        Surroundings Of(string place) => place == oldPlace ? old : Surroundings.Here;

        async Task EchoAsync()
        {
            await client.SendAsync("ping");
            Assert.Equal("ping", await client.ReadTextAsync(4));
        }
    }

    [Fact(Timeout = 900_000)]
    public async Task Connection_OfARelease_GoesOnWhileItsClusterIsUpgraded()
    {
        var old = await ReleasedPrograms.GetAsync();
        await using var service = RawService.Echoing();
        await using var cluster = await ClusterProcesses.StartAsync(old);
        await using var agent = await cluster.StartAgentAsync("agent", $"db/tcp://127.0.0.1:{service.Port}", old);
        await using var forward = await ForwardProcess.StartAsync(cluster.Any.Proxy, "db", old with { Environment = cluster.Surroundings.Environment });
        await using var client = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{forward.Port}"));
        await client.SendAsync("ping");
        Assert.Equal("ping", await client.ReadTextAsync(4));
        var served = service.Connections;

        foreach (var node in cluster.Nodes)
        {
            node.UseProgramsOf(Surroundings.Here);
            await cluster.RestartAsync(node);
            await client.SendAsync("pong");
            Assert.Equal("pong", await client.ReadTextAsync(4));
        }

        Assert.Equal(served, service.Connections);
    }
}
