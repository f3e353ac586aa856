using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>If the agent or the server does not know RENEW, a new token replaces the tunnel.</summary>
[Slow(OnlyWaits = true)]
public sealed class AgentRenewalTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Theory(Timeout = 900_000)]
    [InlineData(ReleasedPrograms.First, true)]
    [InlineData(ReleasedPrograms.First, false)]
    [InlineData(ReleasedPrograms.Ninth, true)]
    [InlineData(ReleasedPrograms.Ninth, false)]
    public async Task NewToken_WithAReleasedPeer_ReplacesTheTunnel_WhichFinishesItsStreams(string release, bool isServer)
    {
        var released = await ReleasedPrograms.GetAsync(release);
        using var folder = new TempFolder();
        using var issuer = new TokenIssuer("agents");
        await using var service = RawService.Start(async connection =>
        {
            while (true)
                await connection.SendAsync(await connection.ReadPatientlyAsync());
        });
        string[] options = ["--cluster.bind-addr", "127.0.0.1:0", "--upstream.auth.public-key-files", folder.Write("agents.pub", TokenIssuer.Pem(issuer))];
        await using var server = ServerProcess.Launch(ServerAddresses.Free([]), isServer ? released : Surroundings.Here, options);
        await server.WaitUntilReadyAsync();
        var file = folder.Write("token", issuer.Mint(Hour, "db"));
        await using var agent = AgentProcess.Launch(
            server.Upstream, $"db/tcp://127.0.0.1:{service.Port}", isServer ? Surroundings.Here : released, "--token-file", file, "--connections", "1");
        await server.Process.WaitForLogAsync("registered db");
        await using var forward = await ForwardProcess.StartAsync(server.Proxy, "db");
        var address = new Uri($"tcp://127.0.0.1:{forward.Port}");
        await using var earlier = await RawConnection.ConnectAsync(address);
        await EchoAsync(earlier);

        File.Move(folder.Write("token.new", issuer.Mint(2 * Hour, "db")), file, overwrite: true);

        await server.Process.WaitForLogAsync("replaced by another tunnel");
        await using var later = await RawConnection.ConnectAsync(address);
        await EchoAsync(earlier);
        await EchoAsync(later);
        Assert.DoesNotMatch("now uses the new token|keeps the previous token|renewed its tunnel", agent.Process.Log + server.Process.Log);
    }

    private static async Task EchoAsync(RawConnection connection)
    {
        await connection.SendAsync("e");
        Assert.Equal("e", await connection.ReadTextAsync(1));
    }
}
