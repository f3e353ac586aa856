using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Released;

/// <summary>A connection of <c>forward</c> whose only server is killed, with a program of 0.4.0 in one place.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedSessionTests
{
    private const int Kill = 9;

    [Theory(Timeout = 900_000)]
    [InlineData("nowhere")]
    [InlineData("forward")]
    [InlineData("agent")]
    [InlineData("first server")]
    [InlineData("second server")]
    public async Task Connection_GoesOnOnlyIfAllKnowSessions_AndTheServiceNeverSeesASecond(string oldPlace)
    {
        var (old, addresses) = (await ReleasedPrograms.GetAsync(ReleasedPrograms.Fifth), ServerAddresses.Free([]));
        await using var service = RawService.Echoing();
        await using var first = await StartServerAsync("first server");
        await using var agent = AgentProcess.Launch(first.Upstream, $"db/tcp://127.0.0.1:{service.Port}", Of("agent"));
        await first.Process.WaitForLogAsync("registered db");
        await using var forward = await ForwardProcess.StartAsync(first.Proxy, "db", Of("forward"));
        await using var client = await RawConnection.ConnectAsync(new($"tcp://127.0.0.1:{forward.Port}"));
        await EchoAsync();
        var served = service.Connections;

        first.Process.Signal(Kill);
        await first.Process.DisposeAsync();
        await using var second = await StartServerAsync("second server");
        await second.Process.WaitForLogAsync("registered db");

        await (oldPlace == "nowhere" ? EchoAsync() : Assert.ThrowsAnyAsync<IOException>(EchoAsync));
        Assert.Equal(served, service.Connections);

        Surroundings Of(string place) => place == oldPlace ? old : Surroundings.Here;

        async Task<ServerProcess> StartServerAsync(string place)
        {
            var server = ServerProcess.Launch(addresses, Of(place), "--cluster.bind-addr", "127.0.0.1:0");
            await server.WaitUntilReadyAsync();
            return server;
        }

        async Task EchoAsync()
        {
            await client.SendAsync("ping");
            Assert.Equal("ping", await client.ReadTextAsync(4));
        }
    }
}
