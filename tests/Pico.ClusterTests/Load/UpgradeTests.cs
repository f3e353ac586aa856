using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Workload;
using Pico.Core.Customers;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Load;

/// <summary>The last release is upgraded to this one, rolled back, and upgraded again. Half of the requests are POSTs, and none is repeated.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class UpgradeTests(PicoRelease pico)
{
    private const string Remote = "customer";
    private const string PrivateItem = "edge-private";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly string[] KeyValues = ["auth.agents.keysSecret=customer-keys", "auth.agents.publicKeyEntries={pico.pub}"];

    /// <summary>At a rate that a whole cluster on two cores can bear.</summary>
    [Fact]
    public Task LastRelease_UpgradedAndRolledBackAtALowRate_KeepsEveryResourceAndRequest() => UpgradeAndRollBackAsync(requestsPerSecond: 3);

    [Fact]
    [Trait(UnderLoad.Trait, UnderLoad.Runs)]
    public Task LastRelease_UpgradedAndRolledBackUnderLoad_KeepsEveryResourceAndRequest() => UpgradeAndRollBackAsync(requestsPerSecond: 30);

    private async Task UpgradeAndRollBackAsync(int requestsPerSecond)
    {
        await pico.ClusterWithoutItAsync();
        await using var scene = await TestNamespace.CreateAsync(pico);
        await using var named = new NamedRelease(await TestNamespace.CreateAsync(pico));
        await using var shared = new SharedId(scene.Endpoint("shared"), pico);
        try
        {
            var token = await MintCustomerTokenAsync(scene.Kubectl);
            await pico.InstallReleasedAsync(KeyValues);
            string[] endpoints = [scene.Endpoint("annotated"), scene.Endpoint("selected"), scene.Endpoint("service")];
            await scene.ApplyAsync(Manifests.Endpoint("selected", endpoints[1], "web"));
            await scene.DeployAsync(Manifests.Service("web", $"pico.dev/inject: \"true\", pico.dev/endpoints: {endpoints[0]}/8080"), "web");
            await scene.Kubectl.RunAsync("expose", "deployment/web", "--port", "8080", "--namespace", scene.Name);
            await scene.ApplyAsync(Manifests.ServiceEndpoint("service", endpoints[2], "web", "8080"));
            List<(string Endpoint, string Through)> ways = [.. endpoints.Select(endpoint => (endpoint, ""))];
            ways.Add((Remote, await ConnectCustomerAsync(scene, token)));
            ways.Add(("acme-web", await ConnectByRecordAsync(scene)));
            ways.Add((await ConnectWorkloadClusterAsync(scene), ""));
            await shared.AddNamespaceAsync();
            await shared.AddNamespaceAsync();
            ways.Add((shared.Id, ""));
            await named.InstallAsync();
            ways.AddRange(NamedRelease.Endpoints.Select(endpoint => (endpoint, "")));

            await UntilIdIsHeldAsync(scene);
            await UntilAccountReachesAsync(scene, "acme-web");
            await UntilWorkloadClusterIsReadyAsync(scene);
            await using var client = await LoadClient.StartAsync(scene, PicoRelease.Namespace);
            var stored = await StoredAsync(scene, named);

            var failed = new List<string>();
            await UnderLoadAsync("no change", LastRelease.Commit, load => load.WaitAsync(TimeSpan.FromSeconds(15)));
            await UnderLoadAsync("upgrade", Images.Agent, _ => UpgradeAsync());
            await UnderLoadAsync("rollback", LastRelease.Commit, async _ =>
            {
                await named.RollBackAsync();
                await pico.RollBackAsync();
            });
            // The servers of the last release follow the record that today's have written.
            await shared.AddNamespaceAsync();
            await UnderLoadAsync("second upgrade", Images.Agent, _ => UpgradeAsync());
            Assert.True(failed.Count == 0, string.Join('\n', failed));

            async Task UpgradeAsync()
            {
                await pico.InstallAsync(KeyValues);
                await named.UpgradeAsync();
                await pico.UntilServersAsync(3);
                await shared.AssertOwnersAsync(stranger: scene);
            }

            async Task UnderLoadAsync(string step, string image, Func<LoadRun, Task> change)
            {
                var loads = await Task.WhenAll(ways.Select(way => client.BeginAsync(way.Endpoint, requestsPerSecond, way.Through)));
                await change(loads[0]);
                await pico.UntilServersAsync(3);
                await ServerStarts.AssertUnhinderedAsync(pico, step);
                await UntilGatewayRunsAsync(scene, image);
                await UntilGatewayRunsAsync(named.Place, image);
                await named.UntilReadyAsync();
                await shared.UntilAllNamespacesServeAsync();

                foreach (var ((endpoint, _), load) in ways.Zip(loads))
                {
                    var outcome = await load.EndAsync();
                    TestContext.Current.SendDiagnosticMessage($"{step}, {endpoint}: {outcome}");
                    if (outcome.Failures.Count > 0)
                        failed.Add($"{step}, {endpoint}: {outcome}");
                    await scene.UntilAllServeAsync(endpoint, Patience);
                }

                await scene.Kubectl.RunAsync("wait", "picoendpoints", "--all", "--for=condition=Ready", "--timeout=60s", "--namespace", scene.Name);
                Assert.Equal(stored, await StoredAsync(scene, named));
                await UntilIdIsHeldAsync(scene);
                await UntilAccountReachesAsync(scene, "acme-web");
                await UntilWorkloadClusterIsReadyAsync(scene);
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
    private static async Task<string> ConnectCustomerAsync(TestNamespace scene, string token)
    {
        await scene.Kubectl.ApplyAsync(PicoRelease.Namespace, Manifests.RemoteEndpoint(Remote, "HTTP", 80));
        return await StartCustomerAsync(scene, Remote, token);
    }

    private static async Task<string> ConnectByRecordAsync(TestNamespace scene)
    {
        var secret = CustomerSecret.Create();
        await scene.Kubectl.ApplyAsync(PicoRelease.Namespace, $$"""
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: acme}
            spec:
              credentials: [{sha256: "{{CustomerSecret.Hash(secret)}}", expires: "2099-01-31T18:00:00Z"}]
              endpoints: [{name: web, port: 80, public: true, hostHeader: web, maxStreams: 500}, {name: net, protocol: TCP}]
              clients: [{{scene.Name}}/default]
            """);
        return await StartCustomerAsync(scene, "acme-web", secret);
    }

    // The record's status holds the ID of an entry that has no Service.
    private static Task<JsonNode> UntilIdIsHeldAsync(TestNamespace scene) =>
        scene.Kubectl.UntilAsync("the record holds acme-net", PicoRelease.Namespace, "pcu/acme", Patience, (JsonNode record) =>
            record["status"]?["heldIds"] is JsonArray held && held.Any(id => (string?)id == "acme-net"));

    private static async Task UntilAccountReachesAsync(TestNamespace scene, string id)
    {
        var token = await scene.Kubectl.RunAsync("create", "token", "default", "--namespace", scene.Name, "--audience", "pico-clients.pico.pico");
        await Eventually.TrueAsync($"the account that is listed for {id} reaches it", Patience, async _ =>
        {
            // Each try has its own way to the client proxy, since a port-forward ends when it loses a connection.
            await using var clientProxy = await PodPort.ForwardAsync(scene.Kubectl, PicoRelease.Namespace, "service/pico-proxy", 8000);
            string[] proxy = ["--noproxy", "", "--proxy", clientProxy.Address.Authority, "--proxy-user", $"{id}:{token.Trim()}"];
            return (await Command.RunAsync(Tool.Curl, [.. proxy, "--silent", "--fail", "--max-time", "20", "http://web/"])).ExitCode == 0;
        });
    }

    // Returns the endpoint ID of the cluster's agent, which is not upgraded.
    private static async Task<string> ConnectWorkloadClusterAsync(TestNamespace scene)
    {
        const string Id = "edge-web";
        var key = new ClusterKey();
        var items = $"{{name: web, namespace: shop, public: true}}, {{name: private, namespace: shop, clients: [{scene.Name}/default]}}";
        await scene.Kubectl.ApplyAsync(PicoRelease.Namespace, ClusterKey.Resource("edge", $"jwks: '{key.Jwks}', endpoints: [{items}]"));
        await scene.Kubectl.UntilAsync(
            "the servers know the cluster", PicoRelease.Namespace, "pwc/edge", Patience, (JsonNode cluster) => Conditions.IsTrue(cluster, "Accepted"));
        await StartAgentAsync(scene, Id, key.MintToken());
        await StartAgentAsync(scene, PrivateItem, key.MintToken());
        return Id;
    }

    private static async Task UntilWorkloadClusterIsReadyAsync(TestNamespace scene)
    {
        await scene.Kubectl.UntilAsync(
            "the workload cluster is ready", PicoRelease.Namespace, "pwc/edge", Patience, (JsonNode cluster) => Conditions.IsTrue(cluster, "Ready"));
        await UntilAccountReachesAsync(scene, PrivateItem);
        // To a stranger, a private endpoint appears not to exist.
        await scene.UntilNoneServesAsync(PrivateItem, Patience);
    }

    private static Task<string> StartAgentAsync(TestNamespace scene, string id, string token) => scene.Kubectl.RunAsync(
        "run", id, "--namespace", scene.Name, $"--image={Images.ReleasedAgent}", "--",
        "agent", "--server", $"ws://pico-upstream.{PicoRelease.Namespace}.svc:8001", "--token", token, "--endpoints", $"{id}/web:8080");

    private static async Task<string> StartCustomerAsync(TestNamespace scene, string id, string token)
    {
        await StartAgentAsync(scene, id, token);
        await scene.Kubectl.UntilAsync("the customer is connected", PicoRelease.Namespace, $"pep/{id}", Patience, pep => Conditions.IsTrue(pep, "Ready"));
        return $"{id}.{PicoRelease.Namespace}.svc:80";
    }

    private static Task UntilGatewayRunsAsync(TestNamespace scene, string image) =>
        scene.Kubectl.UntilAsync($"the gateway runs {image}", scene.Name, "pods -l pico.dev/agent=gateway", Patience, (IReadOnlyList<JsonNode> pods) =>
            pods.Any(PicoRelease.IsReady) && pods.Where(PicoRelease.IsReady).All(pod => ((string)pod["spec"]!["containers"]![0]!["image"]!).EndsWith(image, StringComparison.Ordinal)));

    private static async Task<IEnumerable<JsonNode>> ApplicationAsync(TestNamespace place) =>
        (await place.Kubectl.ListAsync(place.Name, "picoendpoints")).Concat(await place.Kubectl.ListAsync(place.Name, "pods -l app=web"));

    // The same objects with the same content: the resources, the application's pod, and the gossip key.
    private static async Task<string[]> StoredAsync(TestNamespace scene, NamedRelease named) =>
    [
        .. (await ApplicationAsync(scene)).Concat(await ApplicationAsync(named.Place))
            .Concat(await scene.Kubectl.ListAsync(PicoRelease.Namespace, "picoendpoints"))
            .Concat(await scene.Kubectl.ListAsync(PicoRelease.Namespace, "picocustomers"))
            .Concat(await scene.Kubectl.ListAsync(PicoRelease.Namespace, "picoworkloadclusters"))
            .Append((await scene.Kubectl.FindAsync(PicoRelease.Namespace, "secret/pico-gossip"))!)
            .Select(item => $"{item["metadata"]!["uid"]} {item["spec"] ?? item["data"]}"),
    ];
}
