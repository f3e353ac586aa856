using System.Security.Cryptography;
using Pico.IntegrationTests.Cluster;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A connection of <c>forward</c> whose server is killed or replaced, with a program of an earlier release in one place.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedSessionTests
{
    [Theory(Timeout = 900_000)]
    [InlineData("nowhere")]
    [InlineData("forward")]
    [InlineData("agent")]
    [InlineData("first server")]
    [InlineData("second server")]
    public async Task Connection_GoesOnOnlyIfAllKnowSessions_AndTheServiceNeverSeesASecond(string oldPlace)
    {
        var old = await ReleasedPrograms.GetAsync(ReleasedPrograms.Fifth);
        await using var service = RawService.Echoing();
        await using var scene = new CrashScene();
        await scene.StartAsync($"tcp://127.0.0.1:{service.Port}", Of("first server"), Of("agent"), Of("forward"));
        await using var client = await scene.ConnectAsync();
        await EchoAsync();
        var served = service.Connections;

        await scene.CrashAsync(Of("second server"));

        await (oldPlace == "nowhere" ? EchoAsync() : Assert.ThrowsAnyAsync<IOException>(EchoAsync));
        Assert.Equal(served, service.Connections);

        Surroundings Of(string place) => place == oldPlace ? old : Surroundings.Here;

        async Task EchoAsync()
        {
            await client.SendAsync("ping");
            Assert.Equal("ping", await client.ReadTextAsync(4));
        }
    }

    [Theory(Timeout = 900_000)]
    [InlineData(ReleasedPrograms.Sixth)]
    [InlineData(ReleasedPrograms.Seventh)]
    [InlineData(ReleasedPrograms.Eighth)]
    [InlineData(ReleasedPrograms.Ninth)]
    [InlineData(ReleasedPrograms.Tenth)]
    [InlineData(ReleasedPrograms.Eleventh)]
    [InlineData(ReleasedPrograms.Twelfth)]
    [InlineData(ReleasedPrograms.Thirteenth)]
    [InlineData(ReleasedPrograms.Fourteenth)]
    [InlineData(ReleasedPrograms.Fifteenth)]
    public async Task Connection_OfARelease_GoesOnWhileItsClusterIsUpgraded(string release)
    {
        var old = await ReleasedPrograms.GetAsync(release);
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
            node.Upgrade();
            await cluster.RestartAsync(node);
            await client.SendAsync("pong");
            Assert.Equal("pong", await client.ReadTextAsync(4));
        }

        Assert.Equal(served, service.Connections);
    }

    /// <summary>The dump is smaller than the budget of 0.5.0, which could else drop it.</summary>
    [Theory(Timeout = 900_000)]
    [InlineData("forward")]
    [InlineData("agent")]
    [InlineData("second server")]
    public async Task Dump_WithAProgramThatDoesNotKnowWaitingSenders_IsWholeAfterTwoCrashes(string oldPlace)
    {
        const int Third = 4_000_000;
        var (old, dump) = (await ReleasedPrograms.GetAsync(ReleasedPrograms.Sixth), RandomNumberGenerator.GetHexString(3 * Third));
        await using var service = RawService.Start(async connection =>
        {
            for (var part = 0; part < 3; part++)
            {
                await connection.ReadPatientlyAsync();
                await connection.SendAsync(dump.Substring(part * Third, Third));
            }
        });
        await using var scene = new CrashScene();
        await scene.StartAsync($"tcp://127.0.0.1:{service.Port}", Surroundings.Here, Of("agent"), Of("forward"));
        await using var client = await scene.ConnectAsync();

        await client.SendAsync("?");
        var read = await client.ReadTextAsync(Third / 4);
        foreach (var successor in new[] { Of("second server"), Surroundings.Here })
        {
            await scene.CrashAsync(successor);
            await client.SendAsync("?");
            read += await client.ReadTextAsync(Third);
        }

        Assert.True(dump == read + await client.ReadToEndAsync());

        Surroundings Of(string place) => place == oldPlace ? old : Surroundings.Here;
    }
}
