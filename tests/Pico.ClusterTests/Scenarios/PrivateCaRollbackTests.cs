using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Fixtures.TlsService;

namespace Pico.ClusterTests.Scenarios;

/// <summary>A <c>serviceRef</c> with <c>spec.tls.caCertificateRefs</c>, through an upgrade from the last release and a rollback to it.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class PrivateCaRollbackTests(PicoRelease pico)
{
    private static readonly string[] Small = ["server.replicas=1", "server.drainDelay=0s", "controller.replicas=1"];

    [Fact]
    public async Task Agents_AfterAnUpgradeAndARollback_StillTrustThePrivateCa()
    {
        await pico.ClusterWithoutItAsync();
        await using var scene = await TestNamespace.CreateAsync(pico);
        var service = new TlsService(scene);
        try
        {
            await pico.InstallReleasedAsync(Small);
            await service.StartAsync();
            await service.ExposeAsync("search", "HTTPS", Secret);
            await UntilServedByAsync(LastRelease.Commit);

            await pico.InstallAsync(Small);
            await UntilServedByAsync(Images.Version);

            await pico.RollBackAsync();
            await UntilServedByAsync(LastRelease.Commit);
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
        }

        async Task UntilServedByAsync(string tag)
        {
            await pico.UntilServersAsync(1);
            await scene.Kubectl.UntilAsync($"the agents have {tag}", scene.Name, "deployment/pico-agent-search", Patience, (JsonNode found) =>
                $"{found["spec"]!["template"]!["spec"]!["containers"]![0]!["image"]}".EndsWith(tag, StringComparison.Ordinal));
            await scene.Kubectl.UntilRolledOutAsync(scene.Name, "pico-agent-search", Patience);
            await service.UntilServedAsync("search");
        }
    }
}
