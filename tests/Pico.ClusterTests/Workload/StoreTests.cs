using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Load;
using static Pico.ClusterTests.Workload.ReachScene;
using static Pico.ClusterTests.Workload.WorkloadScene;

namespace Pico.ClusterTests.Workload;

/// <summary>A store of one node, under default-deny, into which Pico is the only way. The tests share one <see cref="StoreScene"/>.</summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
[Trait("Needs", "SecondCluster")]
[TestMethodOrderer(typeof(TestOrder))]
public sealed class StoreTests(StoreScene scene) : IClassFixture<StoreScene>
{
    private const string Home = PicoRelease.Namespace;
    private const string Name = "--set-string clusterName=$WORKLOAD";
    private const string Ca = "--set-file injector.agent.config.server-tls.ca=ca.pem";
    private const string ApiAgents = "pods -l pico.dev/agent=gateway";
    private const int RequestsPerSecond = 10;

    private WorkloadScene Clusters => scene.Reach.Clusters;

    private Kubectl Workload => Clusters.Workload;

    private Kubectl Servers => scene.Reach.Servers;

    /// <summary>The scene has already installed both releases, run the workload cluster's <c>helm test</c>, and reached an injected pod.</summary>
    [Fact]
    public async Task DefaultDeny_WithTheManualsValuesAndManifest_LetsPicoWork_AndNothingElse()
    {
        await scene.Reach.StartAsync();
        await Clusters.StartWithEndpointsAsync();
        await using var clients = await TestNamespace.CreateAsync(Clusters.Pico);

        await Clusters.RunAsync("helm -n pico test pico");
        await Task.WhenAll(clients.UntilAllServeAsync("catalog", Patience), clients.UntilAllServeAsync("edge-service", Patience));
        Assert.Contains("PostgreSQL ", await scene.Reach.FollowAsync("## Query a database"), StringComparison.Ordinal);

        // With NotVerified, the controller could not have asked the agents.
        await Workload.UntilAsync("the controller has checked the agents", "", "picoendpoints", Patience, endpoints =>
            endpoints.Count == 3 && endpoints.All(endpoint => (string?)Conditions.Find(endpoint, "Ready")?["reason"] == "AgentsReady"));
        await Task.WhenAll(
            VerifyDenialAsync(Workload, Shop), VerifyDenialAsync(Workload, Home), VerifyDenialAsync(Servers, Jobs), VerifyDenialAsync(Servers, Home));

        async Task VerifyDenialAsync(Kubectl cluster, string @namespace)
        {
            var probe = await ProbePod.StartAsync(cluster, @namespace, "probe");
            await probe.UntilReachesOnlyAsync([$"{Clusters.ServerAddress}:30443", probe.Address], probe.Address);
            await cluster.RunAsync("delete", "pod/probe", "--namespace", @namespace);
        }
    }

    [Fact]
    [RunsLast(1)]
    public async Task RollingUpdates_OfTheServersAndOfAnApplication_FailNoRequest()
    {
        await scene.Reach.StartAsync();
        await using var clients = await TestNamespace.CreateAsync(Clusters.Pico);
        await Workload.ApplyAsync(Shop, Manifests.Service("echo", "pico.dev/endpoints: edge-echo/8080"));
        await using var client = await LoadClient.StartAsync(clients, Home);
        await using var load = await client.BeginAsync("edge-echo", RequestsPerSecond);

        await Servers.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", Home);
        await Clusters.Pico.UntilServersAsync(2);
        var old = Assert.Single(await Workload.ListAsync(Shop, "pods -l app=echo"));
        await Workload.RunAsync("rollout", "restart", "deployment/echo", "--namespace", Shop);
        await Workload.UntilGoneAsync(Shop, $"pod/{old["metadata"]!["name"]}", Patience);

        await load.EndWithoutFailureAsync();
        await Workload.RunAsync("delete", "deployment/echo", "--namespace", Shop);
    }

    [Theory]
    [RunsLast(2)]
    [InlineData($"{Ca} --set-string clusterName=1042", "1042-kube.*clusterName")]
    [InlineData(Name, "rollout is waiting.*certificate.*server-tls.ca")]
    [InlineData($"{Name} {Ca} --set injector.agent.server=wss://absent.default.svc:30443", "rollout is waiting.*absent.default.svc.*injector.agent.server")]
    [InlineData($"{Name} {Ca} --set images.agent.repository=127.0.0.1:1/absent", "rollout is waiting.*absent.* cannot be pulled")]
    public async Task Upgrade_WithAWrongValue_NamesTheCause_AndIsRolledBackThroughTheTunnel(string options, string cause)
    {
        await scene.StartWithTunnelAsync();

        await UpgradeAsync(options, cause);

        await RollBackAsync(cause);
    }

    [Fact]
    [RunsLast(3)]
    public async Task Upgrade_WithoutTheName_KeepsTheWayBack_ButNotAccessThatIsTakenAway()
    {
        const string Cause = "clusterName";
        string[] names = ["deleted", "tightened"];
        await scene.Reach.StartAsync();
        await Clusters.StartWithEndpointsAsync();
        await scene.StartWithTunnelAsync();
        await using var clients = await TestNamespace.CreateAsync(Clusters.Pico);
        await Clusters.PatchClusterAsync($"{{namespaces: {{{Shop}: [catalog, edge-service, edge-deleted, edge-tightened]}}}}");
        foreach (var name in names)
            await Workload.ApplyAsync(Shop, Manifests.ServiceEndpoint(name, $"$(CLUSTER_NAME)-{name}", "web", "8080") + "\n  replicas: 1");
        await Task.WhenAll(names.Select(name => clients.UntilAllServeAsync($"edge-{name}", Patience)));
        var agents = await UidsAsync("default", ApiAgents);

        await UpgradeAsync(Ca, Cause);
        foreach (var name in names)
        {
            await Workload.UntilAsync("it lacks the name", Shop, $"pep/{name}", Patience, (JsonNode endpoint) => Says(endpoint, Cause));
            await clients.UntilAllServeAsync($"edge-{name}", Patience);
        }

        await Clusters.RunAsync($"kubectl {Laptop} delete pep deleted");
        await Clusters.RunAsync($"kubectl {Laptop} patch pep tightened --type merge -p 'spec: {{access: {{networks: [192.0.2.0/24]}}}}'");

        await Task.WhenAll(names.Select(name => clients.UntilNoneServesAsync($"edge-{name}", Patience)));
        await RollBackAsync(Cause);
        Assert.Equal(agents, await UidsAsync("default", ApiAgents));
        await clients.UntilAllAnswerAsync("edge-tightened", Patience, (status, _) => status == HttpStatusCode.Forbidden);
        await Workload.RunAsync("delete", "pep/tightened", "--namespace", Shop);
    }

    [Theory]
    [RunsLast(4)]
    [InlineData("default", ApiAgents)]
    [InlineData(Home, PicoRelease.ControllerPods)]
    public async Task Pod_OfTheHighestOrdinaryPriority_ThatFitsOnlyInPlaceOfTheAgentsOrTheController_DoesNotPreemptThem(string @namespace, string pods)
    {
        const int HighestOrdinary = 1_000_000_000;
        await scene.StartWithTunnelAsync();
        var inTheWay = await UidsAsync(@namespace, pods);
        var node = Assert.Single(await Workload.ListAsync("", "nodes"));
        var reserved = (await Workload.ListAsync("", "pods"))
            .Where(pod => (int?)pod["spec"]!["priority"] > HighestOrdinary && PicoRelease.IsReady(pod))
            .Where(pod => !inTheWay.Contains($"{pod["metadata"]!["uid"]}"))
            .SelectMany(pod => pod["spec"]!["containers"]!.AsArray())
            .Sum(container => Millicores(container!["resources"]?["requests"]?["cpu"]));
        var cpu = Millicores(node["status"]!["allocatable"]!["cpu"]) - reserved;
        await Workload.RunAsync("create", "priorityclass", "pico-test-high", $"--value={HighestOrdinary}");
        try
        {
            await Workload.ApplyAsync(Shop, $$"""
                apiVersion: v1
                kind: Pod
                metadata: {name: greedy}
                spec:
                  priorityClassName: pico-test-high
                  containers: [{name: main, image: "{{Images.Service}}", resources: {requests: {cpu: {{cpu}}m} } }]
                """);

            var greedy = await Workload.UntilAsync("it does not fit", Shop, "pod/greedy", Patience, pod =>
                Conditions.IsFalse(pod, "PodScheduled", "Unschedulable"));

            Assert.Null(greedy["status"]!["nominatedNodeName"]);
            Assert.Matches("preemption: .*Insufficient cpu", (string?)Conditions.Find(greedy, "PodScheduled")!["message"]);
            await Clusters.RunAsync($"kubectl {Laptop} delete pod greedy");
            Assert.Equal(inTheWay, await UidsAsync(@namespace, pods));
        }
        finally
        {
            await Workload.RunAsync("delete", "pod/greedy", "priorityclass/pico-test-high", "--namespace", Shop, "--ignore-not-found");
        }

        static int Millicores(JsonNode? quantity) => (string?)quantity switch
        {
            null => 0,
            [.. var number, 'm'] => int.Parse(number, CultureInfo.InvariantCulture),
            var cores => 1000 * int.Parse(cores, CultureInfo.InvariantCulture),
        };
    }

    [Theory]
    [RunsLast(5)]
    [InlineData(2)]
    [InlineData(1)]
    public async Task OnlyNode_IsDrainedAndUncordoned_ThroughItsOwnTunnel(int agents)
    {
        await scene.StartWithTunnelAsync();
        await Workload.RunAsync("patch", "pep/kube", "--namespace", "default", "--type=merge", $"--patch=spec: {{replicas: {agents}}}");
        await UntilSettledAsync(agents);
        var node = $"{Assert.Single(await Workload.ListAsync("", "nodes"))["metadata"]!["name"]}";
        Assert.NotEmpty(await Workload.ListAsync("kube-system", "pods -l k8s-app=kube-dns"));
        var commands = CommandsOf("### Drain the only node", Page);
        await Clusters.RunAsync($"export NODE={node}");
        try
        {
            var start = TimeProvider.System.GetTimestamp();
            await Clusters.FollowAsync(commands[..^1]);
            TestNamespace.Report("the node is drained", start);
            Assert.DoesNotContain(await Workload.ListAsync("", "pods -l pico.dev/agent=sidecar"), PicoRelease.IsReady);
            Assert.DoesNotContain(await Workload.ListAsync(Home, PicoRelease.ControllerPods), PicoRelease.IsReady);

            // As after a crash: the new agents must start on the cordoned node, and find the servers and the API in DNS.
            await Workload.RunAsync("delete", "pods", "--selector=pico.dev/agent=gateway", "--grace-period=1", "--namespace", "default");
            var look = $"kubectl {Laptop} get nodes --request-timeout=20s || true";
            await Eventually.TrueAsync("the API answers again", Patience, async _ =>
                (await Clusters.RunAsync(look)).Contains("SchedulingDisabled", StringComparison.Ordinal));
            await Clusters.FollowAsync(commands[^1..]);

            Assert.Null((await Workload.FindAsync("", $"node/{node}"))!["spec"]!["unschedulable"]);
        }
        finally
        {
            await Workload.RunAsync("uncordon", node);
        }

        await UntilRecoveredAsync();
    }

    /// <summary>The application's pod is replaced meanwhile, so that its successor needs the controller, which has lost its power too.</summary>
    [Fact]
    [RunsLast(6)]
    public async Task OnlyNode_AfterAPowerCut_RecoversAlone_AndAnswersThroughItsOwnTunnel()
    {
        var tool = NodeTool.Require();
        await scene.StartWithTunnelAsync();
        var node = $"{Assert.Single(await Workload.ListAsync("", "nodes"))["metadata"]!["name"]}";
        var restarts = await ControllerRestartsAsync();

        await tool.PowerOffAsync(node);
        try
        {
            await Workload.RunAsync("delete", "pods", "--selector=app=web", "--wait=false", "--namespace", Shop);
            await Workload.UntilAsync("its new pod is refused", Shop, "deployment/web", Patience, web => Conditions.IsTrue(web, "ReplicaFailure"));
        }
        finally
        {
            await tool.RestoreAsync(node);
        }

        var start = TimeProvider.System.GetTimestamp();
        var look = $"kubectl {Laptop} get nodes --request-timeout=20s || true";
        await Eventually.TrueAsync("the API answers again", Patience, async _ => (await Clusters.RunAsync(look)).Contains(" Ready ", StringComparison.Ordinal));
        TestNamespace.Report("the API answers through the tunnel", start);
        await UntilRecoveredAsync();
        Assert.True(await ControllerRestartsAsync() > restarts, "The controller has outlived the power cut.");

        async Task<int> ControllerRestartsAsync() =>
            (int)Assert.Single(await Workload.ListAsync(Home, PicoRelease.ControllerPods))["status"]!["containerStatuses"]![0]!["restartCount"]!;
    }

    /// <summary>The hook that removes the controller's objects fails in silence, so the test looks for them.</summary>
    [Fact]
    [RunsLast(7)]
    public async Task Uninstall_InBothClusters_RemovesWhatTheControllersHaveMade()
    {
        await scene.Reach.StartAsync();
        await Clusters.Terminal.StopJobsAsync();

        await Task.WhenAll(Clusters.RunAsync(CommandsOf("## Clean up")[0].Text), Clusters.Pico.UninstallAsync());

        await Workload.UntilGoneAsync("default", "deployment/pico-agent-kube", Patience);
        foreach (var cluster in (Kubectl[])[Workload, Servers])
        {
            await cluster.UntilGoneAsync(Home, "secret/pico-webhook-certificate", Patience);
            await cluster.UntilGoneAsync(Home, "networkpolicies --field-selector metadata.name!=default-deny", Patience);
        }
    }

    private static bool Says(JsonNode endpoint, string cause) =>
        endpoint["status"]?["conditions"]?.AsArray().Any(condition => Regex.IsMatch($"{condition!["message"]}", cause)) == true;

    private async Task<string[]> UidsAsync(string @namespace, string what) =>
        [.. (await Workload.ListAsync(@namespace, what)).Select(item => $"{item["metadata"]!["uid"]}").Order(StringComparer.Ordinal)];

    // An agent that is being replaced still serves for a while, so only the state after its end shows that the way stays open.
    private async Task UpgradeAsync(string options, string cause)
    {
        var start = TimeProvider.System.GetTimestamp();
        await Clusters.RunAsync($"helm {Laptop} -n pico upgrade pico pico-$VERSION.tgz -f workload.yaml {options}");
        await Workload.UntilAsync($"a condition says '{cause}'", "default", "pep/kube", Patience, (JsonNode endpoint) => Says(endpoint, cause));
        TestNamespace.Report("a condition names the cause", start);
        await Workload.UntilAsync("no agent is terminating", "default", ApiAgents, Patience, pods =>
            pods.All(pod => pod["metadata"]!["deletionTimestamp"] is null));
    }

    private async Task RollBackAsync(string cause)
    {
        var commands = CommandsOf("### Upgrade Pico", Page);
        Assert.Matches(cause, await Clusters.FollowAsync(commands[..1]));
        var start = TimeProvider.System.GetTimestamp();
        await Clusters.FollowAsync(commands[1..]);
        await UntilSettledAsync(agents: 2);
        TestNamespace.Report("it is rolled back", start);
    }

    // A pod without its sidecar would be ready too, so only an answer through the servers counts.
    private async Task UntilRecoveredAsync()
    {
        var start = TimeProvider.System.GetTimestamp();
        await using var clients = await TestNamespace.CreateAsync(Clusters.Pico);
        await Workload.UntilAsync("the application runs", Shop, "pods -l app=web", Patience, pods => pods.All(PicoRelease.IsReady));
        await clients.UntilAllServeAsync("edge-web", Patience);
        TestNamespace.Report("the application answers", start);
    }

    private async Task UntilSettledAsync(int agents)
    {
        await Workload.UntilAsync("one controller runs", Home, PicoRelease.ControllerPods, Patience, pods => pods is [var only] && PicoRelease.IsReady(only));
        await Workload.UntilAsync("all agents serve", "default", "pep/kube", Patience, (JsonNode endpoint) =>
            Conditions.IsTrue(endpoint, "Accepted") && Says(endpoint, $@"^{agents} of {agents} agents? \w+ ready\.$"));
        await Workload.UntilAsync($"the API has {agents} agents", "default", ApiAgents, Patience, pods =>
            pods.Count == agents && pods.All(PicoRelease.IsReady));
    }
}
