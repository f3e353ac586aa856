using System.Net;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.WorkloadClusters;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A workload cluster's items among servers of which one is of an earlier release. 0.10.0 knows no items.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedItemTests
{
    private const int Terminate = 15;

    [Theory(Timeout = 900_000)]
    [InlineData(ReleasedPrograms.Twelfth)]
    [InlineData(ReleasedPrograms.Thirteenth)]
    [InlineData(ReleasedPrograms.Fourteenth)]
    [InlineData(ReleasedPrograms.Fifteenth)]
    public async Task Items_BesideAServerOfAReleaseWithItems_HaveTheSameAccessAtBoth(string commit)
    {
        var release = await ReleasedPrograms.GetAsync(commit);
        await using var scene = await ChainScene.StartAsync();
        using var issuer = new TokenIssuer("clients");
        var signer = new ClusterSigner();
        object[] items = [new { name = "web", @namespace = "shop", @public = true }, new { name = "admin", @namespace = "shop" }];
        scene.Apply("store", new { jwks = signer.Jwks, endpoints = items });
        string[] options = ["--proxy.auth.jwks-file", scene.Folder.Write("clients.jwks", TokenIssuer.Jwks(issuer)), "--proxy.open-endpoints", "store-*"];
        ServerProcess[] servers = [(await scene.StartServerAsync(release, options)).Server, (await scene.StartServerAsync(options)).Server];
        var named = issuer.Mint(TimeSpan.FromHours(1), "store-admin");

        foreach (var withTunnel in servers)
        {
            var agent = await scene.StartAgentAsync(withTunnel.Upstream, signer, $"store-web/{scene.Web},store-admin/{scene.Web}");
            foreach (var server in servers)
            {
                await UntilAsync(server, "store-web", token: null, HttpStatusCode.OK);
                await UntilAsync(server, "store-admin", named, HttpStatusCode.OK);
                Assert.Equal(HttpStatusCode.BadGateway, await scene.GetAsync(server, "store-admin"));
            }

            agent.Process.Signal(Terminate);
            await agent.Process.WaitForExitAsync(ChainScene.Patience);
        }

        Task UntilAsync(ServerProcess server, string endpoint, string? token, HttpStatusCode status) =>
            server.Process.WaitUntilAsync($"{endpoint} gets {status}", async _ => await scene.GetAsync(server, endpoint, token) == status);
    }

    [Fact(Timeout = 900_000)]
    public async Task PrivateItem_BesideAServerOfTheEleventhRelease_IsNeverPublic_AndGoesOfflineWithoutItsField()
    {
        var release = await ReleasedPrograms.GetAsync(ReleasedPrograms.Eleventh);
        await using var scene = await ChainScene.StartAsync();
        using var issuer = new TokenIssuer("clients");
        var signer = new ClusterSigner();
        scene.Apply("store", new { jwks = signer.Jwks, namespaces = new { shop = new[] { "store-*" } } });
        string[] options = ["--proxy.auth.jwks-file", scene.Folder.Write("clients.jwks", TokenIssuer.Jwks(issuer)), "--proxy.open-endpoints", "store-*"];
        var (current, _) = await scene.StartServerAsync(options);
        var (old, _) = await scene.StartServerAsync(release, options);
        ServerProcess[] servers = [current, old];
        foreach (var server in servers)
            await scene.StartAgentAsync(server.Upstream, signer, $"store-web/{scene.Web}");
        await UntilAsync(HttpStatusCode.OK, token: null);

        scene.Apply("store", new { jwks = signer.Jwks, endpoints = new[] { new { name = "web", @namespace = "shop" } } });

        await old.Process.WaitUntilAsync("the old server disconnects the cluster", () => old.Process.Log.Contains("is not accepted", StringComparison.Ordinal));
        await UntilAsync(HttpStatusCode.BadGateway, token: null);
        var named = issuer.Mint(TimeSpan.FromHours(1), "store-web");
        await UntilAsync(HttpStatusCode.OK, named);
        await AssertNotPublicAsync();

        // This is what the API server shows once a rollback has restored the old definition.
        scene.Apply("store", new { jwks = signer.Jwks });

        await AssertNotPublicAsync();
        await UntilAsync(HttpStatusCode.BadGateway, named);
        await using var returning = AgentProcess.Launch(old.Upstream, $"store-web/{scene.Web}", "--token-file", scene.Folder.File("token"));
        await old.Process.WaitUntilAsync("it refuses the ID", () => old.Process.Log.Contains("does not permit 'store-web'", StringComparison.Ordinal));
        await AssertNotPublicAsync();

        Task UntilAsync(HttpStatusCode status, string? token) => Task.WhenAll(servers.Select(server =>
            server.Process.WaitUntilAsync($"store-web gets {status}", _ => GetsAsync(server, status, token))));

        async Task<bool> GetsAsync(ServerProcess server, HttpStatusCode status, string? token)
        {
            try
            {
                return await scene.GetAsync(server, "store-web", token) == status;
            }
            catch (HttpRequestException)
            {
                return false; // a request is cut if its endpoint becomes private meanwhile
            }
        }

        async Task AssertNotPublicAsync()
        {
            foreach (var server in servers)
            {
                Assert.Equal(HttpStatusCode.BadGateway, await scene.GetAsync(server, "store-web"));
                Assert.Equal(HttpStatusCode.BadGateway, await scene.GetAsync(server, "store-web", issuer.Mint(TimeSpan.FromHours(1), "store-*")));
            }
        }
    }
}
