using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Workload;
using Pico.IntegrationTests.Fixtures;
using Pico.Options.Customers;

namespace Pico.ClusterTests.Load;

/// <summary>Each earlier release is upgraded to this one and rolled back. The nodes need the images of <c>make released-images</c>.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class UpgradeTests(PicoRelease pico)
{
    private const string First = "55c4bf5";
    private const string Second = "76efb38";
    private const string Third = "072ad27";
    private const string Fourth = "28da831";
    private const string Fifth = "6d46d44";
    private const string Sixth = "99ce212";
    private const string Seventh = "1ba07b5";
    private const string Eighth = "ba833e4";
    private const string Ninth = "4f1a9a1";
    private const string Tenth = "0867d03";
    private const string Eleventh = "2336ede";
    private const string Twelfth = "600ad58";
    private const string Thirteenth = "3e9b262";
    private const string Fourteenth = "e77ae29";
    private const string Fifteenth = "0b6f0a1";
    private const string Remote = "customer";
    private const string PrivateItem = "edge-private";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly string[] KeyValues = ["auth.agents.keysSecret=customer-keys", "auth.agents.publicKeyEntries={pico.pub}"];

    /// <summary>At a rate that a whole cluster on two cores can bear. <c>make test-images</c> makes this release's images too.</summary>
    [Fact]
    public Task LastRelease_UpgradedAndRolledBackAtALowRate_KeepsEveryResourceAndRequest() => UpgradeAndRollBackAsync(Fifteenth, requestsPerSecond: 3);

    [Theory]
    [Trait(UnderLoad.Trait, UnderLoad.Runs)]
    [InlineData(First)]
    [InlineData(Second)]
    [InlineData(Third)]
    [InlineData(Fourth)]
    [InlineData(Fifth)]
    [InlineData(Sixth)]
    [InlineData(Seventh)]
    [InlineData(Eighth)]
    [InlineData(Ninth)]
    [InlineData(Tenth)]
    [InlineData(Eleventh)]
    [InlineData(Twelfth)]
    [InlineData(Thirteenth)]
    [InlineData(Fourteenth)]
    [InlineData(Fifteenth)]
    public Task Release_UpgradedAndRolledBackUnderLoad_KeepsEveryResourceAndRequest(string released) =>
        UpgradeAndRollBackAsync(released, requestsPerSecond: 30);

    private async Task UpgradeAndRollBackAsync(string released, int requestsPerSecond)
    {
        await pico.ClusterWithoutItAsync();
        await using var scene = await TestNamespace.CreateAsync(pico);
        await using var named = HasItems(released) ? new NamedRelease(await TestNamespace.CreateAsync(pico)) : null;
        try
        {
            var token = await MintCustomerTokenAsync(scene.Kubectl);
            await pico.InstallReleasedAsync(released, KeyValues);
            string[] endpoints = [scene.Endpoint("annotated"), scene.Endpoint("selected"), scene.Endpoint("service")];
            await scene.ApplyAsync(Manifests.Endpoint("selected", endpoints[1], "web"));
            await scene.DeployAsync(Manifests.Service("web", $"pico.dev/inject: \"true\", pico.dev/endpoints: {endpoints[0]}/8080"), "web");
            await scene.Kubectl.RunAsync("expose", "deployment/web", "--port", "8080", "--namespace", scene.Name);
            await scene.ApplyAsync(Manifests.ServiceEndpoint("service", endpoints[2], "web", "8080"));
            List<(string Endpoint, string Through)> ways = [.. endpoints.Select(endpoint => (endpoint, ""))];
            if (released != First)
                ways.Add((Remote, await ConnectCustomerAsync(scene, released, token)));
            if (released is not (First or Second))
                ways.Add(("acme-web", await ConnectByRecordAsync(scene, released)));
            if (HasWorkloadClusters(released))
                ways.Add((await ConnectWorkloadClusterAsync(scene, released), ""));
            if (named is not null)
            {
                await named.InstallAsync(released);
                ways.AddRange(NamedRelease.Endpoints.Select(endpoint => (endpoint, "")));
            }

            await UntilIdIsHeldAsync(scene, released);
            await UntilAccountIsAdmittedAsync(scene, released);
            await UntilWorkloadClusterIsReadyAsync(scene, released);
            await using var client = await LoadClient.StartAsync(scene, PicoRelease.Namespace);
            var stored = await StoredAsync(scene, named, released);

            var failed = new List<string>();
            await UnderLoadAsync("no change", released, load => load.WaitAsync(TimeSpan.FromSeconds(15)));
            await UnderLoadAsync("upgrade", Images.Agent, async _ =>
            {
                await pico.InstallAsync(KeyValues);
                await (named?.UpgradeAsync() ?? Task.CompletedTask);
            });
            await UnderLoadAsync("rollback", released, async _ =>
            {
                await (named?.RollBackAsync() ?? Task.CompletedTask);
                await pico.RollBackAsync();
            });
            Assert.True(failed.Count == 0, string.Join('\n', failed));

            async Task UnderLoadAsync(string step, string image, Func<LoadRun, Task> change)
            {
                var loads = await Task.WhenAll(ways.Select(way => client.BeginAsync(way.Endpoint, requestsPerSecond, way.Through)));
                await change(loads[0]);
                await pico.UntilServersAsync(3);
                await ServerStarts.AssertUnhinderedAsync(pico, step);
                await UntilGatewayRunsAsync(scene, image);
                if (named is not null)
                {
                    await UntilGatewayRunsAsync(named.Place, image);
                    await named.UntilReadyAsync();
                }

                foreach (var ((endpoint, _), load) in ways.Zip(loads))
                {
                    var outcome = await load.EndAsync();
                    TestContext.Current.SendDiagnosticMessage($"{step}, {endpoint}: {outcome}");
                    if (outcome.Failures.Count > 0)
                        failed.Add($"{step}, {endpoint}: {outcome}");
                    await scene.UntilAllServeAsync(endpoint, Patience);
                }

                await scene.Kubectl.RunAsync("wait", "picoendpoints", "--all", "--for=condition=Ready", "--timeout=60s", "--namespace", scene.Name);
                Assert.Equal(stored, await StoredAsync(scene, named, released));
                await UntilIdIsHeldAsync(scene, released);
                await UntilAccountIsAdmittedAsync(scene, released);
                await UntilWorkloadClusterIsReadyAsync(scene, released);
            }
        }
        finally
        {
            await scene.Kubectl.TryAsync("delete", $"pep/{Remote}", "--namespace", PicoRelease.Namespace);
            await scene.Kubectl.TryAsync("delete", "pcu/acme", "--cascade=foreground", "--namespace", PicoRelease.Namespace);
            await scene.Kubectl.TryAsync("delete", "pwc/edge", "--namespace", PicoRelease.Namespace);
            await pico.ClusterWithoutItAsync();
            await scene.Kubectl.RunAsync("delete", "secret/customer-keys", "--namespace", PicoRelease.Namespace, "--ignore-not-found");
        }
    }

    [Fact]
    [Trait(UnderLoad.Trait, UnderLoad.Runs)]
    public async Task RemoteEndpoint_DuringAnUpgradeAndAfterARollback_NeverLeadsToAnOldServer()
    {
        const string Home = PicoRelease.Namespace;
        var kubectl = await pico.ClusterWithoutItAsync();
        try
        {
            await pico.InstallReleasedAsync(First);
            await using var addresses = kubectl.Start(
                "get", "endpoints", "--watch", "--namespace", Home, "--field-selector=metadata.name=db", "--output", """jsonpath={..targetRef.name}{"\n"}""");

            // The new controllers meet only old servers.
            await kubectl.RunAsync("rollout", "pause", "deployment/pico-server", "--namespace", Home);
            (await pico.HelmAsync(["upgrade", PicoRelease.Name, Charts.Helm.Chart, "--namespace", Home, .. Images.ChartValues.SelectMany(v => (string[])["--set", v])])).Succeeded();
            await kubectl.RunAsync("rollout", "status", "deployment/pico-controller", "--namespace", Home, "--timeout=2m");
            await kubectl.ApplyAsync(Home, Manifests.RemoteEndpoint("db", "TCP", 5432));
            await kubectl.UntilAsync("it waits for the servers", Home, "pep/db", Patience, pep => Conditions.IsFalse(pep, "Programmed", "WaitingForServers"));
            Assert.Null(await kubectl.FindAsync(Home, "service/db"));

            await kubectl.RunAsync("rollout", "resume", "deployment/pico-server", "--namespace", Home);
            await pico.UntilServersAsync(3);
            var upgraded = (await kubectl.ListAsync(Home, PicoRelease.ServerPods)).Select(pod => $"{pod["metadata"]!["name"]}").ToHashSet();
            await addresses.WaitUntilAsync("the Service leads to the new servers", () => upgraded.IsSubsetOf(addresses.Log.Split()));

            await pico.RollBackAsync();
            await pico.UntilServersAsync(3);
            await kubectl.UntilAsync("the Service leads nowhere", Home, "endpoints/db", Patience, (JsonNode endpoints) => endpoints["subsets"] is null);
            Assert.Equal(upgraded, addresses.Log.Split().Where(word => word.StartsWith("pico-server-", StringComparison.Ordinal)).ToHashSet());
        }
        finally
        {
            await kubectl.TryAsync("delete", "pep/db", "--namespace", Home);
            await pico.ClusterWithoutItAsync();
        }
    }

    // Also stores the public key for the servers.
    private static async Task<string> MintCustomerTokenAsync(Kubectl kubectl)
    {
        using var folder = new TempFolder();
        await kubectl.ApplyAsync(PicoRelease.Namespace, $"apiVersion: v1\nkind: Namespace\nmetadata: {{name: {PicoRelease.Namespace}}}");
        const string Script = $"""
            pico token key --out keys >&2
            kubectl create secret generic customer-keys --namespace {PicoRelease.Namespace} --from-file keys/pico.pub >&2
            pico token mint --key keys/pico.key --endpoints {Remote}
            """;
        Dictionary<string, string> environment = new(kubectl.Environment) { ["PATH"] = ProgramFolder.Fill(folder.File("programs")) };
        return (await new Command(Tool.Bash, "-ec", Script) { Environment = environment, WorkingDirectory = folder.Path }.RunAsync()).Succeeded().Text.Trim();
    }

    // A customer's agent stays as it is while the vendor upgrades. Gives the address of its remote Service.
    private static async Task<string> ConnectCustomerAsync(TestNamespace scene, string released, string token)
    {
        await scene.Kubectl.ApplyAsync(PicoRelease.Namespace, Manifests.RemoteEndpoint(Remote, "HTTP", 80));
        return await StartCustomerAsync(scene, released, Remote, token);
    }

    private static async Task<string> ConnectByRecordAsync(TestNamespace scene, string released)
    {
        var secret = CustomerSecret.Create();
        var clients = HasClients(released) ? $"clients: [{scene.Name}/default]" : "";
        await scene.Kubectl.ApplyAsync(PicoRelease.Namespace, $$"""
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: acme}
            spec:
              credentials: [{sha256: "{{CustomerSecret.Hash(secret)}}", expires: "2099-01-31T18:00:00Z"}]
              endpoints: [{name: web, port: 80, public: true, hostHeader: web, maxStreams: 500}, {name: net, protocol: TCP}]
              {{clients}}
            """);
        return await StartCustomerAsync(scene, released, "acme-web", secret);
    }

    // From 0.3.0 on, the record's status holds the ID of an entry that has no Service.
    private static async Task UntilIdIsHeldAsync(TestNamespace scene, string released)
    {
        if (released is First or Second or Third)
            return;
        await scene.Kubectl.UntilAsync("the record holds acme-net", PicoRelease.Namespace, "pcu/acme", Patience, (JsonNode record) =>
            record["status"]?["heldIds"] is JsonArray held && held.Any(id => (string?)id == "acme-net"));
    }

    // From 0.4.0 on, a record lists the ServiceAccounts that may reach its customer.
    private static bool HasClients(string released) => released is not (First or Second or Third or Fourth);

    private static Task UntilAccountIsAdmittedAsync(TestNamespace scene, string released) =>
        HasClients(released) ? UntilAccountReachesAsync(scene, "acme-web") : Task.CompletedTask;

    private static async Task UntilAccountReachesAsync(TestNamespace scene, string id)
    {
        var token = await scene.Kubectl.RunAsync("create", "token", "default", "--namespace", scene.Name, "--audience", "pico-clients.pico.pico");
        await Eventually.TrueAsync($"the account that is listed for {id} reaches it", Patience, async _ =>
        {
            // Each try has its own way to the door, since a port-forward ends when it loses a connection.
            await using var door = await PodPort.ForwardAsync(scene.Kubectl, PicoRelease.Namespace, "service/pico-proxy", 8000);
            string[] proxy = ["--noproxy", "", "--proxy", door.Address.Authority, "--proxy-user", $"{id}:{token.Trim()}"];
            return (await Command.RunAsync(Tool.Curl, [.. proxy, "--silent", "--fail", "--max-time", "20", "http://web/"])).ExitCode == 0;
        });
    }

    // From 0.10.0 on, a PicoWorkloadCluster admits the agents of another cluster.
    private static bool HasWorkloadClusters(string released) =>
        HasClients(released) && released is not (Fifth or Sixth or Seventh or Eighth or Ninth or Tenth);

    // From 0.11.0 on, a PicoWorkloadCluster has items, and an ID can begin with $(CLUSTER_NAME).
    private static bool HasItems(string released) => HasWorkloadClusters(released) && released != Eleventh;

    // Returns the endpoint ID of the cluster's agent, which is not upgraded.
    private static async Task<string> ConnectWorkloadClusterAsync(TestNamespace scene, string released)
    {
        const string Id = "edge-web";
        var key = new ClusterKey();
        var items = $"{{name: web, namespace: shop, public: true}}, {{name: private, namespace: shop, clients: [{scene.Name}/default]}}";
        await scene.Kubectl.ApplyAsync(
            PicoRelease.Namespace, HasItems(released) ? ClusterKey.Resource("edge", $"jwks: '{key.Jwks}', endpoints: [{items}]") : key.Resource("edge"));
        await scene.Kubectl.UntilAsync(
            "the servers know the cluster", PicoRelease.Namespace, "pwc/edge", Patience, (JsonNode cluster) => Conditions.IsTrue(cluster, "Accepted"));
        await StartAgentAsync(scene, released, Id, key.MintToken());
        if (HasItems(released))
            await StartAgentAsync(scene, released, PrivateItem, key.MintToken());
        return Id;
    }

    private static async Task UntilWorkloadClusterIsReadyAsync(TestNamespace scene, string released)
    {
        if (!HasWorkloadClusters(released))
            return;
        await scene.Kubectl.UntilAsync(
            "the workload cluster is ready", PicoRelease.Namespace, "pwc/edge", Patience, (JsonNode cluster) => Conditions.IsTrue(cluster, "Ready"));
        if (!HasItems(released))
            return;
        await UntilAccountReachesAsync(scene, PrivateItem);
        // To a stranger, a private endpoint appears not to exist.
        await scene.UntilNoneServesAsync(PrivateItem, Patience);
    }

    private static Task<string> StartAgentAsync(TestNamespace scene, string released, string id, string token) => scene.Kubectl.RunAsync(
        "run", id, "--namespace", scene.Name, $"--image={Images.Agent.Replace(Images.Version, released, StringComparison.Ordinal)}", "--",
        "agent", "--server", $"ws://pico-upstream.{PicoRelease.Namespace}.svc:8001", "--token", token, "--endpoints", $"{id}/web:8080");

    private static async Task<string> StartCustomerAsync(TestNamespace scene, string released, string id, string token)
    {
        await StartAgentAsync(scene, released, id, token);
        await scene.Kubectl.UntilAsync("the customer is connected", PicoRelease.Namespace, $"pep/{id}", Patience, pep => Conditions.IsTrue(pep, "Ready"));
        return $"{id}.{PicoRelease.Namespace}.svc:80";
    }

    private static Task UntilGatewayRunsAsync(TestNamespace scene, string image) =>
        scene.Kubectl.UntilAsync($"the gateway runs {image}", scene.Name, "pods -l pico.dev/agent=gateway", Patience, (IReadOnlyList<JsonNode> pods) =>
            pods.Any(PicoRelease.IsReady) && pods.Where(PicoRelease.IsReady).All(pod => ((string)pod["spec"]!["containers"]![0]!["image"]!).EndsWith(image, StringComparison.Ordinal)));

    private static async Task<IEnumerable<JsonNode>> ApplicationAsync(TestNamespace place) =>
        (await place.Kubectl.ListAsync(place.Name, "picoendpoints")).Concat(await place.Kubectl.ListAsync(place.Name, "pods -l app=web"));

    // The same objects with the same content: the resources, the application's pod, and the gossip key.
    private static async Task<string[]> StoredAsync(TestNamespace scene, NamedRelease? named, string released) =>
    [
        .. (await ApplicationAsync(scene)).Concat(named is null ? [] : await ApplicationAsync(named.Place))
            .Concat(await scene.Kubectl.ListAsync(PicoRelease.Namespace, "picoendpoints"))
            .Concat(released is First or Second ? [] : await scene.Kubectl.ListAsync(PicoRelease.Namespace, "picocustomers"))
            .Concat(HasWorkloadClusters(released) ? await scene.Kubectl.ListAsync(PicoRelease.Namespace, "picoworkloadclusters") : [])
            .Append((await scene.Kubectl.FindAsync(PicoRelease.Namespace, "secret/pico-gossip"))!)
            .Select(item => $"{item["metadata"]!["uid"]} {item["spec"] ?? item["data"]}"),
    ];
}
