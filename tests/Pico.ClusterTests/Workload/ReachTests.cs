using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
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
    public async Task ClientsWithOnlyAUrl_ReachAPublicItem()
    {
        const string Proxied = "http_proxy=http://pico-proxy.pico:8000 curl -sS";
        await scene.StartWithApiAsync();
        await Clusters.RunAsync("sed s/NAME/$WORKLOAD/ clusters/url.yaml | kubectl apply -f -");

        Assert.Matches("nginx", await scene.RunInAsync(Worker, "curl -fsS --retry 6 --retry-all-errors http://edge-web.jobs:8000"));
        Assert.Matches("--proxy.base-domain", await scene.RunInAsync(Worker, $"{Proxied} http://edge-web.clusters"));
        Assert.Matches("nginx", await scene.RunInAsync(Worker, "curl -fsS http://$(curl -fsS -X POST $PICO_FORWARD_URL/edge-web):15432"));
    }

    [Fact]
    [RunsLast(1)]
    public async Task Prometheus_WithAForwardSidecar_ScrapesAPrivateItem()
    {
        await scene.StartAsync();

        await scene.FollowAsync("## Scrape metrics");

        await scene.Servers.UntilRolledOutAsync(Jobs, "prometheus", Patience);
        await Eventually.TrueAsync("Prometheus has the cluster's series", Patience, async _ =>
        {
            var series = await scene.Servers.TryAsync(
                "exec", "deployment/prometheus", "--namespace", Jobs, "--container", "targets",
                "--", "curl", "-s", "localhost:9090/api/v1/query?query=shop_open");
            return series.Text.Contains("\"instance\":\"edge\"", StringComparison.Ordinal);
        });
        await scene.Servers.RunAsync("delete", "deployment/prometheus", "--namespace", Jobs);
    }

    [Fact]
    [RunsLast(5)]
    public async Task Commands_ForEveryCluster_AndForNewKeys_ChangeNothingElse()
    {
        await scene.StartAsync();
        await scene.Servers.ApplyAsync(Home, ClusterKey.Resource("store-19", $"jwks: '{new ClusterKey().Jwks}'"));
        await scene.Servers.UntilAsync("it has its status", Home, "pwc/store-19", Patience, cluster => Conditions.IsFalse(cluster, "Ready", "NeverConnected"));
        var expected = await ReadSpecAsync("edge");
        var reports = JsonNode.Parse($$"""{"name": "reports", "namespace": "{{Shop}}", "clients": ["jobs/sync"]}""")!;
        expected["endpoints"]!.AsArray().Single(item => (string?)item!["name"] == "db")!["clients"]!.AsArray().Add("jobs/ops");
        expected["endpoints"]!.AsArray().Add(reports);

        await scene.FollowAsync("## Change every cluster");
        await Clusters.PatchClusterAsync($"{{jwks: '{new ClusterKey().Jwks}'}}");
        await Clusters.FollowAsync([CommandsOf("### A workload cluster's key", RotationPage)[0].Replace(OwnTunnel, "--context $WORKLOAD")]);

        var actual = await ReadSpecAsync("edge");
        Assert.True(JsonNode.DeepEquals(expected, actual), $"{expected}\n{actual}");
        Assert.True(JsonNode.DeepEquals(reports, Assert.Single((await ReadSpecAsync("store-19"))["endpoints"]!.AsArray())));
        await scene.Servers.RunAsync("delete", "pwc/store-19", "--namespace", Home);

        async Task<JsonNode> ReadSpecAsync(string name) => (await scene.Servers.FindAsync(Home, $"pwc/{name}"))!["spec"]!;
    }

    /// <summary>The second name is that of a release without servers in the server cluster, which serves one namespace.</summary>
    [Fact]
    [RunsLast(2)]
    public async Task Manifest_UnderTwoNames_GivesEachIdItsOwnPods_AndChangesNothingWhenAppliedAgain()
    {
        await scene.StartAsync();
        await using var hq = await TestNamespace.CreateAsync(Clusters.Pico);
        await scene.Servers.RunAsync("label", "namespace", hq.Name, $"pico.dev/release={hq.Name}-pico");
        var values = $"crd.install=false,controller.replicas=1,controller.watchNamespaces={{{hq.Name}}}";
        try
        {
            await Clusters.RunAsync($"helm -n {hq.Name} install pico {Chart} --set-string clusterName=hq --set '{values}' --wait");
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
        // pico status check needs the laptop's port-forward.
        await scene.StartWithApiAsync();
        await using var clients = await TestNamespace.CreateAsync(Clusters.Pico);
        await DeployTwinAsync();
        var other = $"jwks: '{new ClusterKey().Jwks}', endpoints: [{{name: pods, namespace: {Shop}, public: true}}]";
        await scene.Servers.ApplyAsync(Home, ClusterKey.Resource("store-18", other));
        try
        {
            await Clusters.RunAsync($"{WorkloadHelm} upgrade pico {Chart} --set-string clusterName=store-18");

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
            await Clusters.RunAsync($"{WorkloadHelm} upgrade pico {Chart} --set controller.replicas=1 --wait");
            await scene.Servers.RunAsync("delete", "pwc/store-18", "--namespace", Home);
        }

        await clients.UntilAllServeAsync("edge-pods", Patience);
    }

    [Fact]
    [RunsLast(4)]
    public async Task TransactionOfAJob_AndKubectlExec_SurviveARollingUpdateOfTheServers()
    {
        await scene.StartWithApiAsync();
        await Clusters.Terminal.StopJobsAsync();
        await UntilApiAgentsAreSettledAsync();
        var transaction = await OpenTransaction.BeginAsync(scene, "open");
        await using var exec = scene.StartIn(Operator, $"kubectl exec {Target} -- node -e 'let n = 0; setInterval(() => console.log(++n), 200)'");
        await UntilMoreLinesAsync();

        await scene.Servers.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", Home);
        await Clusters.Pico.UntilServersAsync(2);

        await UntilMoreLinesAsync();
        var lines = exec.Log.Split('\n')[..^1];
        Assert.Equal(Enumerable.Range(1, lines.Length).Select(number => $"{number}"), lines);
        await transaction.CommitAsync();

        Task UntilMoreLinesAsync()
        {
            var known = exec.Log.Length;
            return exec.WaitUntilAsync("the command prints more", () => exec.Log.Length > known + 10);
        }
    }

    [Fact]
    [RunsLast(6)]
    public async Task Rollback_KeepsAPrivateItem_AndNeverMakesItPublic()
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
        Assert.NotNull((await scene.Servers.FindAsync(Home, "pwc/edge"))!["spec"]!["endpoints"]);
        Assert.All(await scene.Servers.ListAsync(Home, PicoRelease.ServerPods), pod =>
            Assert.EndsWith($":{LastRelease.Commit}", (string?)pod["spec"]!["containers"]![0]!["image"], StringComparison.Ordinal));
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
        await Workload.UntilAsync("no old controller is left", Home, PicoRelease.ControllerPods, Patience, pods => pods.All(PicoRelease.IsReady));
        await Workload.UntilAsync("the API has two agents of the present values", "default", "pods", Patience, pods =>
            pods.Count == 2 && pods.All(pod => PicoRelease.IsReady(pod) && pod["spec"]!.ToJsonString().Contains("edge-kube", StringComparison.Ordinal)));
    }
}
