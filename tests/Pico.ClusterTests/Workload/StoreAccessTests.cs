using System.Net;
using Pico.ClusterTests.Fixtures;
using static Pico.ClusterTests.Workload.WorkloadScene;

namespace Pico.ClusterTests.Workload;

/// <summary>A PicoEndpoint's <c>access</c> holds in a workload cluster, although the servers cannot read the resource.</summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
[Trait("Needs", "SecondCluster")]
[TestMethodOrderer(typeof(TestOrder))]
public sealed class StoreAccessTests(WorkloadScene scene) : IClassFixture<WorkloadScene>
{
    // This network is for documentation, so no client is in it.
    private const string Closed = "\n  access: {networks: [203.0.113.0/24]}";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(100);

    [Fact]
    public async Task AnnotatedPod_WhoseIdAPicoEndpointProtects_RefusesOtherClients_UntilTheResourceIsDeleted()
    {
        await scene.StartAsync();

        await scene.Workload.ApplyAsync(Shop, Manifests.Endpoint("guard", "edge-web", "web") + Closed);
        await UntilAllAnswerAsync("edge-web", HttpStatusCode.Forbidden);

        await scene.Workload.RunAsync("delete", "pep/guard", "--namespace", Shop);
        await UntilAllAnswerAsync("edge-web", HttpStatusCode.OK);
    }

    [Fact]
    public async Task AgentOfAService_WhoseRolloutAQuotaStalls_FollowsANarrowerAccess_AndItsWithdrawal()
    {
        const string Agents = "pods -l pico.dev/agent=gateway";
        var resource = Manifests.ServiceEndpoint("service", "edge-service", "web", "8080") + "\n  replicas: 1";
        await scene.StartWithEndpointsAsync();
        var agent = $"{Assert.Single(await scene.Workload.ListAsync(Shop, Agents))["metadata"]!["uid"]}";
        await scene.Workload.RunAsync("create", "quota", "full", "--hard=pods=1", "--namespace", Shop);

        await scene.Workload.ApplyAsync(Shop, resource + Closed);
        await UntilAllAnswerAsync("edge-service", HttpStatusCode.Forbidden);
        await scene.Workload.ApplyAsync(Shop, resource);
        await UntilAllAnswerAsync("edge-service", HttpStatusCode.OK);

        Assert.Equal(agent, $"{Assert.Single(await scene.Workload.ListAsync(Shop, Agents))["metadata"]!["uid"]}");
        await scene.Workload.RunAsync("delete", "quota", "full", "--namespace", Shop);
    }

    [Fact]
    [RunsLast(1)]
    public async Task Store_ThatUninstallsAndInstallsPico_KeepsItsPodProtected_AndServesAgainByItself()
    {
        await scene.StartWithEndpointsAsync();
        await scene.Workload.ApplyAsync(Shop, Manifests.Endpoint("guard", "edge-web", "web") + Closed);
        await UntilAllAnswerAsync("edge-web", HttpStatusCode.Forbidden);

        await scene.RunAsync($"{WorkloadHelm} uninstall pico --wait");
        // A changed annotation makes the kubelet refresh the pod's volumes at once.
        await scene.Workload.RunAsync("annotate", "pods", "--selector=app=web", "refresh=now", "--namespace", Shop);
        await UntilAllAnswerAsync("catalog", HttpStatusCode.BadGateway);
        await UntilAllAnswerAsync("edge-service", HttpStatusCode.BadGateway);
        await UntilAllAnswerAsync("edge-web", HttpStatusCode.Forbidden);

        await scene.RunAsync($"{WorkloadHelm} install pico {Chart} --wait");
        await UntilAllAnswerAsync("catalog", HttpStatusCode.OK);
        await UntilAllAnswerAsync("edge-service", HttpStatusCode.OK);
        await UntilAllAnswerAsync("edge-web", HttpStatusCode.Forbidden);
        await scene.Workload.RunAsync("delete", "pep/guard", "--namespace", Shop);
        await UntilAllAnswerAsync("edge-web", HttpStatusCode.OK);
    }

    private async Task UntilAllAnswerAsync(string endpoint, HttpStatusCode status)
    {
        var start = TimeProvider.System.GetTimestamp();
        foreach (var server in await scene.Pico.ServersAsync())
        {
            await Eventually.TrueAsync(
                $"{server.Target} answers {status}", Patience, async token => (await server.GetAsync(endpoint, cancellationToken: token)).Status == status);
        }

        TestNamespace.Report($"{endpoint} is {status}", start);
    }
}
