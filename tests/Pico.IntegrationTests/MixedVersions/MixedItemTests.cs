using System.Net;
using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.WorkloadClusters;

namespace Pico.IntegrationTests.MixedVersions;

/// <summary>A workload cluster's items among servers of which one is of the last release.</summary>
[Slow(OnlyWaits = true)]
public sealed class MixedItemTests
{
    private const int Terminate = 15;

    [Fact(Timeout = 900_000)]
    public async Task Items_BesideAServerOfTheLastRelease_HaveTheSameAccessAtBoth()
    {
        var release = await ReleasedPrograms.GetAsync();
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
}
