using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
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
    private const string OfflineSeries = """pico_workload_cluster_state{(?=.*workload_cluster="edge").*state="offline".*} 1""";
    private const int RequestsPerSecond = 10;

    // Shorter than the time for which a tunnel waits to resume, which must not count as ready.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(100);
    private static readonly TimeSpan ShortOutage = TimeSpan.FromSeconds(10);
    private static readonly string[] Endpoints = ["edge-web", "catalog", "edge-service"];

    [Fact]
    public async Task Guide_ConnectsAClusterWithTwoCommands_AndNoSecretOrConfigMapThere()
    {
        await scene.StartAsync();

        // One more line only saves Helm's options for later upgrades.
        Assert.Equal(2, CommandsOf("## Connect the cluster").Count(command => !command.Text.EndsWith(">> $WORKLOAD.args", StringComparison.Ordinal)));
        Assert.Equal(["pico-controller"], await NamesAsync(PicoRelease.Namespace, "deployments"));
        Assert.Equal(["pico-webhook-certificate"], await NamesAsync(PicoRelease.Namespace, "secrets -l owner!=helm"));
        Assert.Equal(["kube-root-ca.crt"], await NamesAsync(Shop, "secrets,configmaps -l app.kubernetes.io/managed-by!=pico-controller"));
        Assert.Contains("\"issuer\"", await scene.FollowAsync("### Fetch the keys by URL"), StringComparison.Ordinal);
        Assert.Matches("edge +connected ", scene.Clusters);
    }

    [Fact]
    public async Task Resource_ThroughARollingUpdateOfTheClustersOnlyDeployment_DoesNotChange()
    {
        await scene.StartAsync();
        var before = await ResourceVersionAsync();
        var old = Assert.Single(await NamesAsync(Shop, "pods"));

        await scene.Workload.RunAsync("rollout", "restart", "deployment/web", "--namespace", Shop);
        await scene.Workload.UntilGoneAsync(Shop, $"pod/{old}", Patience);

        Assert.Equal(before, await ResourceVersionAsync());
    }

    /// <summary>The guide's loop runs over other contexts here, so it adds the server cluster itself, and a clone of <c>edge</c> with a numeric name.</summary>
    [Fact]
    public async Task Clusters_FromTheTemplate_WhoseKeysAreInUse_SaySo_AndRestartNoServer()
    {
        string[] rivals = ["1042", "my-server-cluster"];
        await scene.StartAsync();
        var servers = await scene.Pico.ServersAsync();

        await scene.FollowAsync("## Connect many clusters");

        foreach (var rival in rivals)
            await UntilClusterAsync("its key is in use", cluster => Conditions.IsFalse(cluster, "Accepted", "KeyInUse"), rival);
        await UntilClusterAsync("it is ready, and warns", cluster => Conditions.IsTrue(cluster, "Warning") && Conditions.IsTrue(cluster, "Ready"));
        await scene.Pico.Kubectl.RunAsync(["delete", "pwc", .. rivals, "--namespace", PicoRelease.Namespace]);
        await UntilClusterAsync("the warning is gone", cluster => Conditions.Find(cluster, "Warning") is null);
        Assert.Equal(servers, await scene.Pico.ServersAsync());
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
    public async Task ClusterAndEndpoints_StayReadyThroughAShortOutage_AndThroughARollingUpdateThatFailsNoRequest()
    {
        await scene.StartWithEndpointsAsync();
        await using var clients = await TestNamespace.CreateAsync(scene.Pico);
        await scene.Workload.ApplyAsync(Shop, Manifests.Service("echo", "pico.dev/endpoints: edge-echo/8080"));
        await using var client = await LoadClient.StartAsync(clients, PicoRelease.Namespace);
        await scene.Workload.UntilRolledOutAsync(Shop, "echo", Patience);
        await UntilEndpointsAsync(areReady: true);
        var before = await ReadinessAsync("picoendpoints");
        var version = await ResourceVersionAsync();

        await WhileCutOffAsync(() => Task.Delay(ShortOutage, TimeProvider.System, TestContext.Current.CancellationToken));
        await UntilServedAsync(clients);

        await using var load = await client.BeginAsync("edge-echo", RequestsPerSecond);
        await scene.Pico.Kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", PicoRelease.Namespace);
        await scene.Pico.UntilServersAsync(2);
        await load.EndWithoutFailureAsync();
        Assert.Equal(before, await ReadinessAsync("picoendpoints"));
        Assert.Equal(version, await ResourceVersionAsync());
    }

    [Fact]
    [RunsLast(3)]
    public async Task Link_ThatDropsAllPackets_IsReportedInBothClusters_AndFailsOver_ButLeavesPodsReady()
    {
        await scene.StartWithEndpointsAsync();
        await using var other = await TestNamespace.CreateAsync(scene.Pico);
        await scene.RunAsync($"kubectl -n {other.Name} create configmap pico-ca --from-file ca.crt=ca.pem");
        await new IdRegistry(other.Kubectl).GiveAsync("catalog", other.Name);
        await other.DeployAsync(Manifests.Service("other", "pico.dev/endpoints: catalog/8080"), "other");
        await UntilServedAsync(other);
        var before = await ReadinessAsync("pods");
        DateTimeOffset? offlineSince = null;

        await WhileCutOffAsync(async () =>
        {
            var start = TimeProvider.System.GetTimestamp();
            await UntilEndpointsAsync(areReady: false);
            TestNamespace.Report("no PicoEndpoint is Ready", start);
            offlineSince = await UntilOfflineAsync();
            TestNamespace.Report("resource, status and metric say offline", start);
            Assert.InRange(TimeProvider.System.GetElapsedTime(start), TimeSpan.Zero, TimeSpan.FromSeconds(90));

            // Several requests to each server, because it balances them between the clusters while both are connected.
            foreach (var server in (await scene.Pico.ServersAsync()).SelectMany(server => Enumerable.Repeat(server, 4)))
            {
                var (status, body) = await server.GetAsync("catalog", cancellationToken: TestContext.Current.CancellationToken);
                Assert.Equal(HttpStatusCode.OK, status);
                Assert.StartsWith("other-", body, StringComparison.Ordinal);
            }
        });

        await UntilEndpointsAsync(areReady: true);
        var back = await UntilClusterAsync("it is back", cluster => Conditions.IsTrue(cluster, "Ready"));
        Assert.True(SinceOf(back) > offlineSince, $"It was offline since {offlineSince}, and is connected since {SinceOf(back)}.");
        await UntilServedAsync(other);
        Assert.Equal(before, await ReadinessAsync("pods"));
        var log = await scene.RunAsync($"kubectl --context $WORKLOAD -n {Shop} logs deployment/web -c pico-agent");
        Assert.Contains(await scene.Pico.ServersAsync(), server => log.Contains($"{server.Target["pod/".Length..]} resumed at", StringComparison.Ordinal));
    }

    [Fact]
    [RunsLast(4)]
    public async Task OnlyNode_DrainsWithinAMinute_StaysOfflineThroughARestartOfPico_AndComesBackWithItsSidecars()
    {
        await scene.StartWithEndpointsAsync();
        // Without the guide's toleration, so that no agent remains.
        await scene.RunAsync($"{WorkloadHelm} upgrade pico {Chart} --set controller.replicas=1 --wait");
        var nodes = await NamesAsync("", "nodes");
        var sidecars = (await NamesAsync(Shop, "pods -l pico.dev/agent=sidecar")).Length;
        try
        {
            var start = TimeProvider.System.GetTimestamp();
            await scene.Workload.RunAsync(["drain", .. nodes, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=1m"]);
            TestNamespace.Report("the node is drained", start);
            var since = await UntilOfflineAsync();

            await RestartServerClusterPodsAsync();

            Assert.Equal(since, await UntilOfflineAsync());
        }
        finally
        {
            await scene.Workload.RunAsync(["uncordon", .. nodes]);
        }

        // Kubernetes backs off while the webhook rejects a workload's pods.
        var pods = await scene.Workload.UntilAsync("the pods are back", Shop, "pods -l app", 3 * Patience, all => all.Count(PicoRelease.IsReady) == sidecars);
        Assert.All(pods, pod => Assert.Equal("sidecar", (string?)pod["metadata"]!["labels"]!["pico.dev/agent"]));
        await UntilClusterAsync("it is back", cluster => Conditions.IsTrue(cluster, "Ready"));
    }

    [Fact]
    [RunsLast(5)]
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
    [RunsLast(6)]
    public async Task Agents_WithoutADirectRoute_ConnectThroughTheProxyOfAgentConfig()
    {
        await scene.StartWithEndpointsAsync();
        await using var clients = await TestNamespace.CreateAsync(scene.Pico);

        await scene.RunAsync("echo -f proxy.yaml >> $WORKLOAD.args");
        await scene.UpdateAgentsAsync(throughTunnel: false);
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
    [RunsLast(7)]
    public async Task Cluster_ThatIsSuspendedOrDeleted_ServesNothing_AndFailsHelmTest()
    {
        await scene.StartAsync();
        await using var clients = await TestNamespace.CreateAsync(scene.Pico);

        await scene.FollowAsync("## Revoke a cluster");
        await clients.UntilNoneServesAsync("edge-web", Patience);
        await UntilClusterAsync("it is suspended", cluster => Conditions.IsFalse(cluster, "Connected", "Suspended"));

        await scene.RunAsync(CommandsOf("## Clean up")[^1].Text);
        Assert.Matches("FAILED +credential .*key.*PicoWorkloadCluster", await FailHelmTestAsync(PicoRelease.Name));
        await clients.UntilNoneServesAsync("edge-web", Patience);
    }

    [Fact]
    [RunsLast(8)]
    public async Task Uninstall_LeavesOnlyTheCrds()
    {
        const string Kinds = "deployments,jobs,services,secrets,configmaps,serviceaccounts,leases,pdb,roles,rolebindings,"
            + "clusterroles,clusterrolebindings,mutatingwebhookconfigurations";
        await scene.StartWithEndpointsAsync(condition: "Programmed");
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

    private static DateTimeOffset SinceOf(JsonNode cluster) => (DateTimeOffset)Conditions.Find(cluster, "Connected")!["lastTransitionTime"]!;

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

    private Task<JsonNode> UntilClusterAsync(string wish, Func<JsonNode, bool> condition, string name = "edge") =>
        scene.Pico.Kubectl.UntilAsync($"{name}: {wish}", PicoRelease.Namespace, $"pwc/{name}", Patience, condition);

    private async Task<string> ResourceVersionAsync() =>
        $"{(await scene.Pico.Kubectl.FindAsync(PicoRelease.Namespace, "pwc/edge"))!["metadata"]!["resourceVersion"]}";

    // Waits until the resource, the status and the metric agree, and returns since when.
    private async Task<DateTimeOffset> UntilOfflineAsync()
    {
        var resource = await UntilClusterAsync("it is offline", cluster => Conditions.IsFalse(cluster, "Ready", "NotConnected"));
        var since = SinceOf(resource);
        await using var admin = await PodPort.ForwardAsync(scene.Pico.Kubectl, PicoRelease.Namespace, "deployment/pico-server", 8003);
        await Eventually.TrueAsync($"the status says offline since {since}", Patience, async token =>
        {
            var cluster = JsonNode.Parse(await admin.Http.GetStringAsync("/status/clusters", token))!["items"]![0]!;
            return (string?)cluster["state"] == "offline" && (DateTimeOffset?)cluster["since"] == since;
        });
        await Eventually.TrueAsync("the metric says offline", Patience, async token =>
            Regex.IsMatch(await admin.Http.GetStringAsync("/metrics", token), OfflineSeries));
        return since;
    }

    private async Task RestartServerClusterPodsAsync()
    {
        await scene.Pico.Kubectl.RunAsync("delete", "pods", "--all", "--grace-period=1", "--namespace", PicoRelease.Namespace);
        await scene.Pico.UntilServersAsync(2);
        // A new generation shows when the new controller has heard from the new servers.
        await scene.RunAsync("""kubectl -n pico patch pwc edge --type merge -p '{"spec": {"suspended": false}}'""");
    }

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
