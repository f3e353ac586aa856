using System.Net;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Fixtures;
using static Pico.ClusterTests.Workload.ReachScene;
using static Pico.ClusterTests.Workload.WorkloadScene;

namespace Pico.ClusterTests.Workload;

/// <summary>Clients in the server cluster, and a workload cluster's own endpoints. The tests share one <see cref="ReachScene"/>.</summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
[Trait("Needs", "SecondCluster")]
[TestMethodOrderer(typeof(TestOrder))]
public sealed class ReachTests(ReachScene scene) : IClassFixture<ReachScene>
{
    private const string Home = PicoRelease.Namespace;
    private const string Laptop = "--kubeconfig clusters/kube/config";

    private static readonly string Twin = string.Join(
        "\n---\n", Manifests.Service("twin", "pico.dev/endpoints: $(CLUSTER_NAME)-twin/8080"), Manifests.Endpoint("pods", "$(CLUSTER_NAME)-pods", "twin"));

    private WorkloadScene Clusters => scene.Clusters;

    private Kubectl Workload => Clusters.Workload;

    [Fact]
    public async Task Job_WithOneAnnotation_QueriesPostgres_WithoutASecretOrAService()
    {
        await scene.StartAsync();

        Assert.Contains("PostgreSQL ", await scene.FollowAsync("## Query a database"), StringComparison.Ordinal);

        Assert.Empty(await scene.Servers.ListAsync(Jobs, "secrets,services"));
        Assert.Empty(await scene.Servers.ListAsync(Home, "secrets,services -l app.kubernetes.io/managed-by=pico-controller,pico.dev/made-for"));
        Assert.Empty(await Workload.ListAsync(Shop, "secrets,services"));
    }

    [Fact]
    public async Task Worker_ThatStartedBeforeTheClusterWasAdded_ReachesOnlyTheItemsThatListIt()
    {
        await scene.StartAsync();
        await Workload.UntilRolledOutAsync(Shop, "postgres", Patience);

        var query = $"psql -h {AddressOf("edge-db")} -p 15432 -U postgres -Atc 'select 42'";
        await Eventually.TrueAsync("the worker reaches the database", Patience, async _ => (await scene.TryInAsync(Worker, query)).Text == "42\n");

        Assert.NotEqual(0, (await scene.TryInAsync(Worker, $"curl -sk https://{AddressOf("edge-kube")}:15432/version")).ExitCode);
        Assert.Contains("jobs/sync", await scene.RunInAsync(Worker, "curl -sS $PICO_FORWARD_URL/edge-kube"), StringComparison.Ordinal);

        static string AddressOf(string id) => $"$(curl -fsS -X POST $PICO_FORWARD_URL/{id})";
    }

    [Fact]
    [RunsLast(1)]
    public async Task KubectlAndHelm_FromALaptop_GetFollowLogsExecuteCopyAndInstall()
    {
        await scene.StartWithApiAsync();

        var logs = Clusters.Terminal.StartJob(new(nameof(ReachTests), 0, $"kubectl {Laptop} logs --follow --tail=0 {Target}"));
        await logs.WaitUntilAsync("new lines arrive", () => logs.Log.Split('\n').Count(line => int.TryParse(line, out _)) >= 5);
        Assert.Equal("typed\n", await Clusters.RunAsync($"echo 'echo typed' | kubectl {Laptop} exec -i {Target} -- sh"));
        await Clusters.RunAsync($"openssl rand -out sent 3000000; kubectl {Laptop} cp sent {Target}:/dev/shm/sent");
        await Clusters.RunAsync($"kubectl {Laptop} cp {Target}:/dev/shm/sent returned; cmp sent returned");

        await Clusters.RunAsync("helm create sample; rm -r sample/templates/*");
        await Clusters.RunAsync("echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: sample}}' > sample/templates/map.yaml");
        await Clusters.RunAsync($"helm {Laptop} install sample ./sample --wait");
        Assert.NotNull(await Workload.FindAsync(Shop, "configmap/sample"));
        Assert.Matches(@"sample\s.*deployed", await scene.RunInAsync(Operator, "helm list"));
        Assert.Contains("Forbidden", await Clusters.RunAsync($"! kubectl {Laptop} get nodes"), StringComparison.Ordinal);
    }

    [Fact]
    [RunsLast(1)]
    public async Task ClientsWithOnlyAUrl_AndPrometheus_ReachPublicItems()
    {
        const string Proxied = "http_proxy=http://pico-proxy.pico:8000 curl -fsS";
        await scene.StartWithApiAsync();
        await Clusters.RunAsync("sed s/NAME/$WORKLOAD/ clusters/url.yaml | kubectl apply -f -");

        Assert.Matches("nginx", await scene.RunInAsync(Worker, "curl -fsS --retry 6 --retry-all-errors http://edge-web.jobs:8000"));
        Assert.Matches("nginx", await scene.RunInAsync(Worker, $"{Proxied} http://edge-web.clusters"));

        await scene.FollowAsync("## Scrape metrics");
        // Prometheus runs on this machine, which has the page's port-forward instead of the cluster's DNS.
        await Clusters.RunAsync("sed -i 's/pico-proxy.pico/localhost/; $a global: {scrape_interval: 2s}' prometheus.yaml");
        var address = $"127.0.0.1:{Ports.Free()}";
        var prometheus = Clusters.Terminal.StartJob(
            new(nameof(ReachTests), 0, $"{Tool.Prometheus.Require()} --config.file prometheus.yaml --web.listen-address {address} --storage.tsdb.path tsdb"));
        var query = $"curl -s --noproxy '*' '{address}/api/v1/query?query=shop_open' || true";
        await prometheus.WaitUntilAsync(
            "it has the cluster's series", async _ => (await Clusters.RunAsync(query)).Contains("edge-metrics.clusters", StringComparison.Ordinal), Patience);
    }

    /// <summary>The second name is that of a release without servers in the server cluster, which serves one namespace.</summary>
    [Fact]
    [RunsLast(2)]
    public async Task Manifest_UnderTwoNames_GivesEachIdItsOwnPods_AndChangesNothingWhenAppliedAgain()
    {
        await scene.StartAsync();
        await using var hq = await TestNamespace.CreateAsync(Clusters.Pico);
        await scene.Servers.RunAsync("label", "namespace", hq.Name, $"pico.dev/release={hq.Name}-pico");
        var values = $"clusterName=hq,crd.install=false,controller.replicas=1,controller.watchNamespaces={{{hq.Name}}}";
        try
        {
            await Clusters.RunAsync($"helm -n {hq.Name} install pico {Chart} --set '{values}' --wait");
            await Task.WhenAll(DeployTwinAsync(), hq.DeployAsync(Twin, "twin"));
            await Task.WhenAll(VerifyAsync("edge", Workload, Shop), VerifyAsync("hq", scene.Servers, hq.Name));
        }
        finally
        {
            await Clusters.RunAsync($"helm -n {hq.Name} uninstall pico --no-hooks");
        }

        async Task VerifyAsync(string name, Kubectl cluster, string @namespace)
        {
            var pod = $"{Assert.Single(await cluster.ListAsync(@namespace, "pods -l app=twin"))["metadata"]!["name"]}";
            var endpoint = await cluster.UntilAsync("it is ready", @namespace, "pep/pods", Patience, found => Conditions.IsTrue(found, "Ready"));
            Assert.Equal($"{name}-pods", (string?)endpoint["status"]!["claim"]!["endpointId"]);
            // The controller writes an Event for each true condition, some time after the status.
            var reasons = endpoint["status"]!["conditions"]!.AsArray().Where(c => $"{c!["status"]}" == "True").Select(c => $"{c!["type"]}");
            await cluster.UntilAsync(
                "its Events are written", @namespace, $"events --field-selector involvedObject.uid={endpoint["metadata"]!["uid"]}", Patience,
                events => !reasons.Except(events.Select(e => $"{e["reason"]}")).Any());
            var before = await FootprintAsync(cluster, @namespace);

            var again = (await cluster.TryApplyAsync(@namespace, Twin)).Succeeded().Text;

            Assert.All(again.TrimEnd().Split('\n'), line => Assert.EndsWith(" unchanged", line, StringComparison.Ordinal));
            foreach (var id in (string[])[$"{name}-twin", $"{name}-pods"])
                await hq.UntilAllAnswerAsync(id, Patience, (_, body) => body.StartsWith(pod, StringComparison.Ordinal));
            Assert.Equal(before, await FootprintAsync(cluster, @namespace));
            Assert.Empty(await cluster.ListAsync(@namespace, "events --field-selector reason=AnnotationChanged"));
        }
    }

    [Fact]
    [RunsLast(3)]
    public async Task Cluster_WithAnotherClustersName_GetsNoneOfItsIds_AndBothSidesSayWhy()
    {
        await scene.StartAsync();
        await using var clients = await TestNamespace.CreateAsync(Clusters.Pico);
        await DeployTwinAsync();
        var other = $"jwks: '{new ClusterKey().Jwks}', endpoints: [{{name: pods, namespace: {Shop}, public: true}}]";
        await scene.Servers.ApplyAsync(Home, ClusterKey.Resource("store-18", other));
        try
        {
            await Clusters.RunAsync($"{WorkloadHelm} upgrade pico {Chart} --set clusterName=store-18");

            var endpoint = await Workload.UntilAsync("it is refused", Shop, "pep/pods", Patience, found =>
                Conditions.IsFalse(found, "Ready", "RegistrationRefused"));
            Assert.Matches("store-18-pods.*workload cluster edge", (string?)Conditions.Find(endpoint, "Ready")!["message"]);
            await using var admin = await PodPort.ForwardAsync(scene.Servers, Home, "deployment/pico-server", 8003);
            var status = await Clusters.RunAsync($"pico status check store-18-pods --server {admin.Address} || true");
            Assert.Matches("refused.*store-18-pods.*workload cluster edge", status);
            await clients.UntilNoneServesAsync("store-18-pods", Patience);
        }
        finally
        {
            await Clusters.RunAsync($"{WorkloadHelm} upgrade pico {Chart} -f single.yaml --wait");
            await scene.Servers.RunAsync("delete", "pwc/store-18", "--namespace", Home);
        }

        await clients.UntilAllServeAsync("edge-pods", Patience);
    }

    [Fact]
    [RunsLast(4)]
    public async Task TransactionOfAJob_AndKubectlExec_SurviveARollingUpdateOfTheServers()
    {
        const string Transaction = """
            [psql, -h, localhost, -U, postgres, -Atq, -v, ON_ERROR_STOP=1, -c, begin, -c, "select 'id ' || txid_current()",
            -c, '\! until [ -e /dev/shm/go ]; do sleep 1; done', -c, "select 'id ' || txid_current()", -c, commit]
            """;
        await scene.StartWithApiAsync();
        await Clusters.Terminal.StopJobsAsync();
        await UntilApiAgentsAreSettledAsync();
        var job = await Clusters.RunAsync("sed 's/NAME/edge/; s/name: query/name: open/; s/command: .*/command: COMMAND/' clusters/query.yaml");
        await scene.Servers.ApplyAsync(Jobs, job.Replace("COMMAND", Transaction.ReplaceLineEndings(" "), StringComparison.Ordinal));
        await Eventually.TrueAsync("the transaction is open", Patience, async _ => (await LogAsync()).Text.StartsWith("id ", StringComparison.Ordinal));
        await using var exec = scene.StartIn(Operator, $"kubectl exec {Target} -- node -e 'let n = 0; setInterval(() => console.log(++n), 200)'");
        await UntilMoreLinesAsync();

        await scene.Servers.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", Home);
        await Clusters.Pico.UntilServersAsync(2);

        await UntilMoreLinesAsync();
        var lines = exec.Log.Split('\n')[..^1];
        Assert.Equal(Enumerable.Range(1, lines.Length).Select(number => $"{number}"), lines);
        await scene.Servers.RunAsync("exec", "job/open", "--namespace", Jobs, "--", "sh", "-c", ": >/dev/shm/go");
        await scene.Servers.UntilAsync("the Job commits", Jobs, "job/open", Patience, found => Conditions.IsTrue(found, "Complete"));
        Assert.Matches(@"^(id \d+\n)\1$", (await LogAsync()).Text);

        Task<CommandResult> LogAsync() => scene.Servers.TryAsync("logs", "job/open", "--namespace", Jobs);

        Task UntilMoreLinesAsync()
        {
            var known = exec.Log.Length;
            return exec.WaitUntilAsync("the command prints more", () => exec.Log.Length > known + 10);
        }
    }

    [Fact]
    [RunsLast(5)]
    public async Task OnlyNode_IsDrainedAndUncordoned_ThroughItsOwnTunnel()
    {
        await scene.StartWithApiAsync();
        await Clusters.RunAsync($"{WorkloadHelm} upgrade pico {Chart} -f single.yaml --wait");
        await UntilApiAgentsAreSettledAsync();
        var node = $"{Assert.Single(await Workload.ListAsync("", "nodes"))["metadata"]!["name"]}";
        var before = (await Workload.ListAsync("default", "pods")).Select(pod => $"{pod["metadata"]!["uid"]}").ToArray();
        await Workload.RunAsync("create", "clusterrolebinding", "pico-test-drain", "--clusterrole=cluster-admin", $"--serviceaccount={Shop}:deployer");
        try
        {
            var start = TimeProvider.System.GetTimestamp();
            await scene.RunInAsync(Operator, $"kubectl drain {node} --ignore-daemonsets --delete-emptydir-data --force --timeout=3m");
            TestNamespace.Report("the node is drained", start);
            Assert.DoesNotContain(await Workload.ListAsync("default", "pods"), pod => before.Contains($"{pod["metadata"]!["uid"]}"));

            await scene.RunInAsync(Operator, $"kubectl uncordon {node}");

            Assert.Null((await Workload.FindAsync("", $"node/{node}"))!["spec"]!["unschedulable"]);
        }
        finally
        {
            await Workload.RunAsync("uncordon", node);
            await Workload.RunAsync("delete", "clusterrolebinding", "pico-test-drain");
        }
    }

    [Fact]
    [RunsLast(6)]
    public async Task Rollback_ToAReleaseWithoutItems_TakesAPrivateItemOffline_AndNeverMakesItPublic()
    {
        await scene.StartAsync();
        await using var clients = await TestNamespace.CreateAsync(Clusters.Pico);
        await Workload.ApplyAsync(Shop, Manifests.Endpoint("catalog", "catalog", "web"));
        await clients.UntilAllServeAsync("catalog", Patience);
        var stranger = await AnonymousClient.StartAsync(clients, Home, "edge-web");
        await stranger.UntilAnsweredAsync(HttpStatusCode.OK);
        await Clusters.PatchClusterAsync($"{{endpoints: [{{name: web, namespace: {Shop}, clients: [jobs/sync]}}]}}");
        // To a stranger, a private endpoint appears not to exist.
        var whilePublic = await stranger.UntilAnsweredAsync(HttpStatusCode.BadGateway);

        await Clusters.Pico.RollBackAsync();
        await Clusters.Pico.UntilServersAsync(2);

        // The same pod serves both IDs, so its agent has reached the old servers.
        await clients.UntilAllServeAsync("catalog", Patience);
        await stranger.UntilAnsweredAsync(HttpStatusCode.BadGateway);
        Assert.DoesNotContain(HttpStatusCode.OK, (await stranger.ReadAnswersAsync()).Skip(whilePublic));
        Assert.Null((await scene.Servers.FindAsync(Home, "pwc/edge"))!["spec"]!["endpoints"]);
        Assert.All(await scene.Servers.ListAsync(Home, PicoRelease.ServerPods), pod =>
            Assert.EndsWith($":{Clusters.EarlierRelease}", (string?)pod["spec"]!["containers"]![0]!["image"], StringComparison.Ordinal));
    }

    [Fact]
    [RunsLast(7)]
    public async Task CleanUp_RemovesTheSamples_AndTheAgentsOfTheApi()
    {
        await scene.StartAsync();

        await scene.FollowAsync("## Clean up");

        await Workload.UntilGoneAsync("default", "deployment/pico-agent-kube", Patience);
    }

    // What a change or a new Event would alter.
    private static async Task<string[]> FootprintAsync(Kubectl cluster, string @namespace) =>
    [
        .. from item in await cluster.ListAsync(@namespace, "deployments,pods,pep,events")
           let name = $"{item["metadata"]!["name"]}"
           where name.StartsWith("twin", StringComparison.Ordinal) || name.StartsWith("pods", StringComparison.Ordinal)
           select $"{name} {item["metadata"]!["generation"]} {item["count"]} {item["status"]?["claim"]}",
    ];

    private async Task DeployTwinAsync()
    {
        string[] names = ["twin", "pods"];
        var items = string.Concat(names.Select(name => $"    - {{name: {name}, namespace: {Shop}, public: true}}\\n"));
        await Clusters.RunAsync($"printf '{items}' | cat endpoints.yaml - | kubectl -n pico patch pwc edge --type merge --patch-file /dev/stdin");
        await Workload.ApplyAsync(Shop, Twin);
        await Workload.UntilRolledOutAsync(Shop, "twin", Patience);
    }

    // An upgrade of the workload cluster's release replaces these agents, which ends their connections.
    private async Task UntilApiAgentsAreSettledAsync()
    {
        var controller = await Workload.UntilAsync("no old controller is left", Home, PicoRelease.ControllerPods, Patience, pods =>
            pods.All(PicoRelease.IsReady));
        var tolerates = controller[0].ToJsonString().Contains("--agent.tolerations", StringComparison.Ordinal);
        await Workload.UntilAsync("the API has two agents of the present values", "default", "pods", Patience, pods =>
            pods.Count == 2 && pods.All(pod => PicoRelease.IsReady(pod) && IsCurrent(pod["spec"]!.ToJsonString())));

        bool IsCurrent(string spec) =>
            spec.Contains("edge-kube", StringComparison.Ordinal) && spec.Contains("unschedulable", StringComparison.Ordinal) == tolerates;
    }
}
