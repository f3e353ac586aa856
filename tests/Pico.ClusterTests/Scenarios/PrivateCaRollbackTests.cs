using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Fixtures.TlsService;

namespace Pico.ClusterTests.Scenarios;

/// <summary>An upgrade from the last release without <c>spec.tls.caCertificateRefs</c>, and a rollback to it.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class PrivateCaRollbackTests(PicoRelease pico)
{
    /// <summary>The commit of 0.13.0.</summary>
    private const string Before = "e77ae29";

    private static readonly string[] Small = ["server.replicas=1", "server.drainDelay=0s", "controller.replicas=1"];

    [Fact]
    public async Task Upgrade_ChangesOnlyTheImageOfOtherAgents_AndARollbackFailsClosed()
    {
        await pico.ClusterWithoutItAsync();
        await using var scene = await TestNamespace.CreateAsync(pico);
        var service = new TlsService(scene);
        try
        {
            await pico.InstallReleasedAsync(Before, Small);
            await service.StartAsync();
            await service.ExposeWithAsync("unverified", "HTTPS", "insecureSkipVerify: true");
            var template = await UntilAgentsRunAsync(scene, "unverified", Before);

            await UpgradeAsync();
            var upgraded = await UntilAgentsRunAsync(scene, "unverified", Images.Version);
            Assert.Equal(template.Replace($":{Before}", $":{Images.Version}", StringComparison.Ordinal), upgraded);
            await service.ExposeAsync("search", "HTTPS", Secret);
            await service.UntilServedAsync("search");

            await pico.RollBackAsync();
            await pico.UntilServersAsync(1);
            Assert.DoesNotContain("insecure", await UntilAgentsRunAsync(scene, "search", Before), StringComparison.Ordinal);
            await service.UntilReadySaysAsync("search", "False", "not trusted");
            await scene.UntilAllAnswerAsync(scene.Endpoint("search"), Patience, (status, _) => status == HttpStatusCode.BadGateway);
            await service.UntilServedAsync("unverified");

            await UpgradeAsync();
            await service.UntilReadySaysAsync("search", "False", "Name a ConfigMap or Secret with its CA in spec.tls.caCertificateRefs");
            await service.ExposeAsync("search", "HTTPS", Secret);
            await service.UntilServedAsync("search");
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
        }
    }

    // Returns the pod template.
    private static async Task<string> UntilAgentsRunAsync(TestNamespace scene, string name, string tag)
    {
        var deployment = await scene.Kubectl.UntilAsync($"the agents have {tag}", scene.Name, $"deployment/pico-agent-{name}", Patience, (JsonNode found) =>
            $"{found["spec"]!["template"]!["spec"]!["containers"]![0]!["image"]}".EndsWith(tag, StringComparison.Ordinal));
        await scene.Kubectl.UntilRolledOutAsync(scene.Name, $"pico-agent-{name}", Patience);
        return $"{deployment["spec"]!["template"]}";
    }

    private async Task UpgradeAsync()
    {
        await pico.InstallAsync(Small);
        await pico.UntilServersAsync(1);
    }
}
