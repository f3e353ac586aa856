using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Load;
using static Pico.ClusterTests.Workload.WorkloadScene;

namespace Pico.ClusterTests.Workload;

/// <summary>Pods in one cluster, and servers in another. The tests share one <see cref="WorkloadScene"/>, and follow the guide's order.</summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
[Trait("Needs", "SecondCluster")]
[TestMethodOrderer(typeof(TestOrder))]
public sealed class WorkloadClusterTests(WorkloadScene scene) : IClassFixture<WorkloadScene>
{
    private const string WorkloadHelm = "helm --kube-context $WORKLOAD -n pico";
    private const string Chart = "pico-$VERSION.tgz -f workload.yaml --set-file injector.agent.config.server-tls.ca=ca.pem";
    private const int RequestsPerSecond = 10;

    // Shorter than the time for which a tunnel waits to resume, which must not count as ready.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(100);
    private static readonly TimeSpan ShortOutage = TimeSpan.FromSeconds(10);
    private static readonly string[] Endpoints = ["edge-web", "catalog", "edge-service"];

    [Fact]
    public async Task Guide_ConnectsAClusterWithThreeCommands_AndNoSecretOrConfigMapThere()
    {
        await scene.StartAsync();

        Assert.Equal(3, CommandsOf("## Connect the cluster").Length);
        Assert.Equal(["pico-controller"], await NamesAsync(PicoRelease.Namespace, "deployments"));
        Assert.Equal(["pico-webhook-certificate"], await NamesAsync(PicoRelease.Namespace, "secrets -l owner!=helm"));
        Assert.Equal(["kube-root-ca.crt"], await NamesAsync(Shop, "secrets,configmaps -l app.kubernetes.io/managed-by!=pico-controller"));
        Assert.Contains("\"issuer\"", await scene.FollowAsync("### Fetch the keys by URL"), StringComparison.Ordinal);
        Assert.Matches($"web-.* edge +{Shop} ", scene.Agents);
    }

    [Fact]
    public async Task Features_ThatNeedLocalServers_SayThatThereAreNone()
    {
        await scene.StartAsync();

        var pod = await scene.Workload.TryAdmitAsync(Shop, "annotations: {pico.dev/forward: 5432=acme-db}");
        await scene.Workload.ApplyAsync(PicoRelease.Namespace, Manifests.RemoteEndpoint("partner", "TCP", 5432));

        await scene.Workload.UntilAsync("the endpoint is refused", PicoRelease.Namespace, "pep/partner", Patience, (JsonNode endpoint) =>
            Conditions.IsFalse(endpoint, "Accepted", "NoServers"));
        await scene.Workload.RunAsync("delete", "pep/partner", "--namespace", PicoRelease.Namespace);
        Assert.Matches("pico.dev/forward.*server", pod.Succeeded().Error);
    }

    [Theory]
    [RunsLast(1)]
    [InlineData("--set injector.agent.server=wss://NODE:1", "FAILED +TCP .*refused")]
    [InlineData("--set-file injector.agent.config.server-tls.ca=spare.pem", "FAILED +TLS .*Pico agents CA")]
    [InlineData("--set injector.agent.tokenAudience=wrong", "FAILED +credential .*audience .*'pico'.*tokenAudience")]
    public async Task HelmTest_WithAWrongValue_FailsWithTheCause(string flag, string cause)
    {
        // A separate release whose controller is never scheduled, so that the sample's agents keep their settings.
        const string Idle = "crd.install=false,injector.enabled=false,controller.watchNamespaces={pico},controller.nodeSelector.absent=true";
        await scene.StartAsync();
        await scene.RunAsync($"{WorkloadHelm} install pico-wrong {Chart} --set '{Idle}' {flag.Replace("NODE", scene.ServerAddress, StringComparison.Ordinal)}");
        try
        {
            Assert.Matches(cause, await FailHelmTestAsync("pico-wrong"));
        }
        finally
        {
            await scene.RunAsync($"{WorkloadHelm} uninstall pico-wrong --no-hooks");
        }
    }

    [Fact]
    [RunsLast(2)]
    public async Task Endpoints_StayReadyThroughAShortOutage_AndThroughARollingUpdateThatFailsNoRequest()
    {
        await scene.StartAsync();
        await using var clients = await TestNamespace.CreateAsync(scene.Pico);
        await scene.Workload.ApplyAsync(Shop, Manifests.Service("echo", "pico.dev/endpoints: edge-echo/8080"));
        await using var client = await LoadClient.StartAsync(clients, PicoRelease.Namespace);
        await scene.Workload.UntilRolledOutAsync(Shop, "echo", Patience);
        await UntilEndpointsAsync(areReady: true);
        var before = await ReadinessAsync("picoendpoints");

        await WhileCutOffAsync(() => Task.Delay(ShortOutage, TimeProvider.System, TestContext.Current.CancellationToken));
        await UntilServedAsync(clients);

        await using var load = await client.BeginAsync("edge-echo", RequestsPerSecond);
        await scene.Pico.Kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", PicoRelease.Namespace);
        await scene.Pico.UntilServersAsync(2);
        await load.EndWithoutFailureAsync();
        Assert.Equal(before, await ReadinessAsync("picoendpoints"));
    }

    [Fact]
    [RunsLast(3)]
    public async Task Link_ThatDropsAllPackets_MakesEndpointsUnready_AndFailsOver_ButLeavesPodsReady()
    {
        await scene.StartAsync();
        await using var other = await TestNamespace.CreateAsync(scene.Pico);
        await scene.RunAsync($"kubectl -n {other.Name} create configmap pico-ca --from-file ca.crt=ca.pem");
        await other.DeployAsync(Manifests.Service("other", "pico.dev/endpoints: catalog/8080"), "other");
        await UntilServedAsync(other);
        var before = await ReadinessAsync("pods");

        await WhileCutOffAsync(async () =>
        {
            var start = TimeProvider.System.GetTimestamp();
            await UntilEndpointsAsync(areReady: false);
            TestNamespace.Report("no PicoEndpoint is Ready", start);

            // Several requests to each server, because it balances them between the clusters while both are connected.
            foreach (var server in (await scene.Pico.ServersAsync()).SelectMany(server => Enumerable.Repeat(server, 4)))
            {
                var (status, body) = await server.GetAsync("catalog", cancellationToken: TestContext.Current.CancellationToken);
                Assert.Equal(HttpStatusCode.OK, status);
                Assert.StartsWith("other-", body, StringComparison.Ordinal);
            }
        });

        await UntilEndpointsAsync(areReady: true);
        await UntilServedAsync(other);
        Assert.Equal(before, await ReadinessAsync("pods"));
        var log = await scene.RunAsync($"kubectl --context $WORKLOAD -n {Shop} logs deployment/web -c pico-agent");
        Assert.Contains(await scene.Pico.ServersAsync(), server => log.Contains($"{server.Target["pod/".Length..]} resumed at", StringComparison.Ordinal));
    }

    [Fact]
    [RunsLast(4)]
    public async Task AgentConfig_WithAnUnknownOption_StopsTheNewController_WhileTheOldOneServes()
    {
        await scene.StartAsync();

        await scene.RunAsync($"{WorkloadHelm} upgrade pico {Chart} --set injector.agent.config.http-proxi=none");

        await scene.Workload.UntilAsync(
            "the new controller exits and names the option", PicoRelease.Namespace, PicoRelease.ControllerPods, Patience, pods => pods.Any(NamesTheOption));
        var admitted = await scene.Workload.TryAdmitAsync(Shop, "annotations: {pico.dev/endpoints: edge-new/80}");
        Assert.Contains("PICO_SERVER_TLS_CA", admitted.Succeeded().Text, StringComparison.Ordinal);

        static bool NamesTheOption(JsonNode pod) =>
            $"{pod["status"]?["containerStatuses"]?[0]?["lastState"]?["terminated"]?["message"]}".Contains("http-proxi", StringComparison.Ordinal);
    }

    [Fact]
    [RunsLast(5)]
    public async Task Agents_WithoutADirectRoute_ConnectThroughTheProxyOfAgentConfig()
    {
        await scene.StartAsync();
        await using var clients = await TestNamespace.CreateAsync(scene.Pico);

        await scene.FollowAsync("### Use an HTTP proxy");
        await scene.Workload.UntilAsync("the sample's agents have the proxy", Shop, "pods -l app!=echo", Patience, pods =>
            pods.All(pod => PicoRelease.IsReady(pod) && pod.ToJsonString().Contains("PICO_HTTP_PROXY", StringComparison.Ordinal)));

        await WhileCutOffAsync(async () =>
        {
            await UntilServedAsync(clients);
            await scene.FollowAsync("## Test the connection");
        });
        Assert.Contains($"CONNECT {scene.ServerAddress}:30443", scene.Proxy.Log, StringComparison.Ordinal);
    }

    [Fact]
    [RunsLast(6)]
    public async Task Cluster_WhoseIssuerIsRemoved_ServesNothing_AndFailsHelmTest()
    {
        await scene.StartAsync();
        await using var clients = await TestNamespace.CreateAsync(scene.Pico);

        await scene.FollowAsync("## Revoke a cluster");
        await scene.Pico.UntilServersAsync(2);

        Assert.Matches(@"FAILED +credential .*key.*auth\.issuers", await FailHelmTestAsync(PicoRelease.Name));
        await clients.UntilNoneServesAsync("edge-web", Patience);
    }

    [Fact]
    [RunsLast(7)]
    public async Task Uninstall_LeavesOnlyTheCrds()
    {
        const string Kinds = "deployments,jobs,services,secrets,configmaps,serviceaccounts,leases,pdb,roles,rolebindings,"
            + "clusterroles,clusterrolebindings,mutatingwebhookconfigurations";
        await scene.StartAsync();
        var commands = CommandsOf("## Clean up");
        Assert.True(await HasObjectsAsync());

        await scene.RunAsync(commands[0].Text);

        await Eventually.TrueAsync("Pico's objects are gone", Patience, async _ => !await HasObjectsAsync());
        Assert.Equal(2, (await NamesAsync(Shop, "picoendpoints")).Length);
        await scene.RunAsync(commands[1].Text);

        async Task<bool> HasObjectsAsync()
        {
            var names = await scene.RunAsync(
                $"for name in pico {Shop}; do kubectl --context $WORKLOAD -n $name get {Kinds} --show-labels | sed -n /pico/p; done");
            return names.Length > 0;
        }
    }

    private static Task<TimeSpan[]> UntilServedAsync(TestNamespace clients) => Task.WhenAll(Endpoints.Select(id => clients.UntilAllServeAsync(id, Patience)));

    private async Task<string[]> NamesAsync(string @namespace, string what) =>
        [.. (await scene.Workload.ListAsync(@namespace, what)).Select(item => $"{item["metadata"]!["name"]}")];

    // With the time of the last transition, which reveals even a brief change.
    private async Task<string[]> ReadinessAsync(string resource) =>
    [
        .. from item in await scene.Workload.ListAsync(Shop, resource)
           let ready = Conditions.Find(item, "Ready")!
           select $"{item["metadata"]!["name"]}: {ready["status"]} since {ready["lastTransitionTime"]}",
    ];

    private Task<IReadOnlyList<JsonNode>> UntilEndpointsAsync(bool areReady) => scene.Workload.UntilAsync(
        $"Ready is {areReady}", Shop, "picoendpoints", Patience, endpoints => endpoints.All(endpoint => Conditions.IsTrue(endpoint, "Ready") == areReady));

    private async Task<string> FailHelmTestAsync(string release)
    {
        await scene.RunAsync($"! {WorkloadHelm} test {release}");
        var log = await scene.RunAsync($"kubectl --context $WORKLOAD -n pico logs {release}-test-connection");
        await scene.Workload.RunAsync("delete", "pod", $"{release}-test-connection", "--namespace", PicoRelease.Namespace);
        return Helm.Unwrapped(log);
    }

    private async Task WhileCutOffAsync(Func<Task> action)
    {
        var tool = NodeTool.Require();
        var nodes = await NamesAsync("", "nodes");
        await Task.WhenAll(nodes.Select(node => tool.CutAsync(node, scene.ServerAddress)));
        try
        {
            await action();
        }
        finally
        {
            await Task.WhenAll(nodes.Select(node => tool.ReconnectAsync(node, scene.ServerAddress)));
        }
    }
}
