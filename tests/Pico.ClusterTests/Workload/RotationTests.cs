using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Docs;
using static Pico.ClusterTests.Workload.ReachScene;
using static Pico.ClusterTests.Workload.WorkloadScene;

namespace Pico.ClusterTests.Workload;

/// <summary>
/// docs/revoke-and-rotate.md, for a workload cluster under default-deny. The page's commands reach that cluster only through its own tunnel.
/// The tests use its API directly only to observe it, and to play the part of DNS. They share one <see cref="StoreScene"/>.
/// </summary>
[Collection(nameof(Alone))]
[RunsLast(3)]
[Trait("Needs", "SecondCluster")]
[TestMethodOrderer(typeof(TestOrder))]
public sealed class RotationTests(StoreScene scene) : IClassFixture<StoreScene>
{
    private const string Home = PicoRelease.Namespace;
    private const string Refused = "RenewalRefused";
    private const string RefusalEvents = $"events --field-selector reason={Refused}";
    private const string Reloaded = "reloaded the TLS files";
    private const string ShownName = "agents.example.com";
    private const int AdminPort = 8003;

    private WorkloadScene Clusters => scene.Reach.Clusters;

    private Kubectl Workload => Clusters.Workload;

    private Kubectl Servers => scene.Reach.Servers;

    private static DocumentedCommand[] KeyCommands => CommandsOf("### A workload cluster's key", RotationPage);

    private static DocumentedCommand LastingTokenCommand => Assert.Single(CommandsOf("## Create a lasting token", RotationPage));

    private static DocumentedCommand[] CertificateCommands => CommandsOf("## Server certificates", RotationPage);

    [Fact]
    public async Task Keys_ReadThroughAnotherClustersForwarder_AreNotCopied()
    {
        await StartAsync();
        await Clusters.RunAsync("cp -R clusters/kube clusters/other");
        await Clusters.RunAsync("kubectl get configmap kube-root-ca.crt -o jsonpath='{.data.ca\\.crt}' > clusters/other/ca.crt");

        var output = await Clusters.RunAsync($"WORKLOAD=other; ! {{ {KeyCommands[0].Text}; }}");

        Assert.Contains("failed to verify certificate", output, StringComparison.Ordinal);
        Assert.DoesNotContain("picoworkloadcluster", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SigningKey_ThatIsAddedFirst_RaisesNothing_AndCutsNothing()
    {
        var (tool, node) = await StartAsync();
        var events = await Servers.ListAsync(Home, RefusalEvents);
        var renewal = await StartPodWithLongGracePeriodAsync();
        var transaction = await OpenTransaction.BeginAsync(scene.Reach, "added-first");
        var oldTokens = await ListTokenExpiriesAsync();

        await tool.AddSigningKeyAsync(node);
        await CopyKeysAsync(expected: 2);
        await tool.UseSigningKeyAsync(node);
        await FinishKeyRotationAsync(tool, node, oldTokens);

        await transaction.CommitAsync();
        Assert.Equal(events.Count, (await Servers.ListAsync(Home, RefusalEvents)).Count);
        Assert.InRange(renewal, TimeSpan.FromHours(2), TimeSpan.FromDays(1));
        Assert.Contains("5. After a day, ", await File.ReadAllTextAsync(Path.Combine(Repository.Root, RotationPage)), StringComparison.Ordinal);
        await Clusters.RunAsync("curl -fsS -H 'x-pico-endpoint: catalog' localhost:8000");
        await Workload.RunAsync("delete", "pod/patient", "--namespace", Shop, "--now");
    }

    [Fact]
    [RunsLast(1)]
    public async Task SigningKey_ThatTheServersLack_IsNamed_AndIsAddedThroughTheTunnel_WithNothingCut()
    {
        var (tool, node) = await StartAsync();
        var transaction = await OpenTransaction.BeginAsync(scene.Reach, "unknown-key");
        var oldTokens = await ListTokenExpiriesAsync();
        await tool.AddSigningKeyAsync(node);
        var newKey = Assert.Single(KeyIds(await Workload.RunAsync("get", "--raw", "/openid/v1/jwks")).Except(await ListTrustedKeysAsync()));

        await tool.UseSigningKeyAsync(node);

        var start = TimeProvider.System.GetTimestamp();
        var cluster = await UntilClusterAsync("it warns", found => (string?)Conditions.Find(found, "Warning")?["reason"] == Refused);
        TestNamespace.Report("the refusal is reported", start);
        Assert.True(Conditions.IsTrue(cluster, "Ready"), $"{cluster}");
        Assert.Matches($"(?s)edge +connected.*{newKey[..16]}.*revoke-and-rotate.md#signing-keys", await Clusters.RunAsync("pico status clusters"));
        await Servers.UntilAsync("it has an Event", Home, RefusalEvents, Patience, found => found.Any(one => (string?)one["type"] == "Warning"));

        await CopyKeysAsync(expected: 2);

        start = TimeProvider.System.GetTimestamp();
        await UntilClusterAsync("the warning ends", found => Conditions.IsTrue(found, "Ready") && !Conditions.IsTrue(found, "Warning"));
        TestNamespace.Report("the warning ends", start);
        await FinishKeyRotationAsync(tool, node, oldTokens);
        await transaction.CommitAsync();
    }

    [Fact]
    [RunsLast(2)]
    public async Task Authority_IsReplaced_WhileTheClusterRuns()
    {
        await StartAsync();
        var transaction = await OpenTransaction.BeginAsync(scene.Reach, "new-authority");

        await ReplaceAuthorityAsync("CA 2", $"DNS:{ShownName}");

        // These open new connections, and know only the old CA and the spare.
        await TestConnectionAsync();
        await Clusters.RunAsync("helm -n pico test pico");
        await transaction.CommitAsync();

        await UpdateAgentsAsync();
        await TestConnectionAsync();
        var series = await Clusters.RunAsync($"curl -fsS localhost:{AdminPort}/metrics | grep ^pico_certificate_remaining_seconds");
        Assert.Contains("port=\"upstream-ca\"", series, StringComparison.Ordinal);
    }

    [Fact]
    [RunsLast(3)]
    public async Task Cluster_ThatWasOffDuringANewAuthorityNameAndAddress_ReturnsByItself_AndIsListedUntilItIsUpdated()
    {
        var (tool, node) = await StartAsync();
        var oldAddress = Clusters.ServerAddress;
        var newAddress = (await ListNodeAddressesAsync(Servers)).First(address => address != oldAddress);
        var oldName = $"{FirstName}.{Shop}.svc";
        var listOldName = Assert.Single(CommandsOf("## Host names and addresses", RotationPage)).Replace(ShownName, oldName);
        string newName;
        await tool.CutAsync(node, oldAddress);
        try
        {
            await tool.KillAsync(node);
            try
            {
                await UntilClusterAsync("it is offline", found => !Conditions.IsTrue(found, "Connected"));
                await Clusters.PublishNameAsync(FirstName, newAddress);
                newName = await Clusters.PublishNameAsync("successor", newAddress);
                await ReplaceAuthorityAsync("CA 3", $"DNS:{ShownName},DNS:{newName}");
            }
            finally
            {
                await tool.RestoreAsync(node);
            }

            var start = TimeProvider.System.GetTimestamp();
            await UntilApiAnswersAsync();
            TestNamespace.Report("the cluster is back", start);
            await UntilOutputAsync(listOldName, "its agents are listed", list => Names(list, "postgres") && Names(list, "pico-agent-kube"));

            // The scene's agents have verified another name than the one that they dial. The new name needs no such setting.
            await Clusters.RunAsync($"sed -i 's/{oldName}/{newName}/; /server-name/d' workload.yaml");
            await UpdateAgentsAsync();

            await UntilOutputAsync(listOldName, "nobody is listed", list => !Names(list, "postgres") && !Names(list, "pico-agent-kube"));
            Assert.True(Names(await Clusters.FollowAsync([listOldName.Replace(oldName, newName)]), "postgres"));
            await Workload.RunAsync("delete", $"service/{FirstName}", $"endpointslice/{FirstName}", "--namespace", Shop);
            await RenewCertificateAsync($"DNS:{newName}");
            await TestConnectionAsync();
            Assert.Contains("PostgreSQL ", await scene.Reach.FollowAsync("## Query a database"), StringComparison.Ordinal);
        }
        finally
        {
            await tool.ReconnectAsync(node, oldAddress);
        }

        static bool Names(string list, string workload) => list.Contains($"{workload}-", StringComparison.Ordinal);
    }

    [Fact]
    [RunsLast(4)]
    public async Task GossipKey_IsRotatedInACopyOfItsSecret_AndEveryServerLogsEachStep()
    {
        const string Copy = "gossip-keys";
        await scene.Reach.StartAsync();
        await Clusters.Terminal.StopJobsAsync();
        var oldKey = await Clusters.RunAsync("kubectl -n pico get secret pico-gossip -o go-template='{{.data.keys | base64decode}}'");
        var newKey = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        await StoreKeysAsync(oldKey);
        try
        {
            await Clusters.RunAsync($"helm -n pico upgrade pico pico-$VERSION.tgz -f values.yaml --set cluster.gossipKey.existingSecret={Copy} --wait");
            await Clusters.Pico.UntilServersAsync(2);

            foreach (var keys in (string[][])[[oldKey, newKey], [newKey, oldKey], [newKey]])
                await ChangeSecretAsync("gossip keys changed", () => StoreKeysAsync(keys));

            // A new server has only the new key.
            var server = (await Servers.ListAsync(Home, PicoRelease.ServerPods))[0]["metadata"]!["name"];
            await Servers.RunAsync("delete", $"pod/{server}", "--namespace", Home);
            await Clusters.Pico.UntilJoinedAsync(2, Patience);
        }
        finally
        {
            await Servers.RunAsync("delete", $"secret/{Copy}", "--namespace", Home);
        }

        Task StoreKeysAsync(params string[] keys) =>
            Servers.ApplyAsync(Home, $$"""{apiVersion: v1, kind: Secret, metadata: {name: {{Copy}} }, stringData: {keys: "{{string.Join("\\n", keys)}}"} }""");
    }

    private static IEnumerable<string> KeyIds(string jwks) => JsonNode.Parse(jwks)!["keys"]!.AsArray().Select(key => $"{key!["kid"]}");

    private async Task<(NodeTool Tool, string Node)> StartAsync()
    {
        await scene.StartWithTunnelAsync();
        await Clusters.Terminal.SaveFilesAsync(RotationPage);
        await Clusters.RunAsync($"[ -d clusters/$WORKLOAD ] || {{ cp -R clusters/kube clusters/$WORKLOAD && {LastingTokenCommand.Text}; }}");
        await Workload.UntilRolledOutAsync(Shop, "postgres", Patience);
        return (NodeTool.Require(), $"{Assert.Single(await Workload.ListAsync("", "nodes"))["metadata"]!["name"]}");
    }

    private Task<JsonNode> UntilClusterAsync(string wish, Func<JsonNode, bool> condition) => Servers.UntilAsync(wish, Home, "pwc/edge", Patience, condition);

    private Task UntilOutputAsync(DocumentedCommand command, string wish, Func<string, bool> condition) =>
        Eventually.TrueAsync(wish, Patience, async _ => condition(await Clusters.FollowAsync([command])));

    // After a restart of the API server or the node, the agents' Service has no address for a moment.
    private Task UntilApiAnswersAsync() => UntilOutputAsync(
        new(nameof(RotationTests), 0, $"kubectl {OwnTunnel} get --raw /readyz --request-timeout=10s || true"), "the API answers", answer => answer == "ok");

    private async Task<string[]> ListTrustedKeysAsync() => [.. KeyIds($"{(await Servers.FindAsync(Home, "pwc/edge"))!["spec"]!["jwks"]}")];

    private async Task<DateTimeOffset[]> ListTokenExpiriesAsync()
    {
        var agents = JsonNode.Parse(await Clusters.RunAsync($"curl -fsS localhost:{AdminPort}/status/agents | jq '[.items[].tunnels[].tokenExpiresAt]'"))!;
        return [.. agents.AsArray().Select(expiry => expiry!.GetValue<DateTimeOffset>())];
    }

    private async Task CopyKeysAsync(int expected)
    {
        await UntilApiAnswersAsync();
        await Clusters.FollowAsync(KeyCommands[..1]);
        Assert.Equal(expected, (await ListTrustedKeysAsync()).Length);
    }

    // Returns when a kubelet would renew its sidecar's token: after 80% of its lifetime, or after a day.
    private async Task<TimeSpan> StartPodWithLongGracePeriodAsync()
    {
        await Workload.ApplyAsync(Shop, """
            apiVersion: v1
            kind: Pod
            metadata: {name: patient, annotations: {pico.dev/endpoints: catalog/8080}}
            spec:
              terminationGracePeriodSeconds: 3600
              containers: [{name: web, image: "docker.io/nginxinc/nginx-unprivileged:stable-alpine"}]
            """);
        var pod = await Workload.UntilAsync("it runs", Shop, "pod/patient", Patience, PicoRelease.IsReady);
        var sources = pod["spec"]!["volumes"]!.AsArray().SelectMany(volume => volume!["projected"]?["sources"]?.AsArray() ?? []);
        var token = sources.Select(source => source!["serviceAccountToken"]).Single(found => (string?)found?["audience"] == "pico");
        return TimeSpan.FromSeconds(Math.Min(0.8 * (long)token!["expirationSeconds"]!, TimeSpan.SecondsPerDay));
    }

    // The rest of the page's steps 3 to 5. A new kubelet has renewed every token, which stands in for the day that the page waits.
    private async Task FinishKeyRotationAsync(NodeTool tool, string node, DateTimeOffset[] oldTokens)
    {
        await UntilApiAnswersAsync();
        Assert.False(await RenewLastingTokenAsync(), "The page's check misses a controller manager that still signs with the old key.");
        await tool.UseSigningKeyForSecretsAsync(node);
        await TestConnectionAsync();
        Assert.True(await RenewLastingTokenAsync(), "The page's check refuses a token with the new key.");

        await Eventually.TrueAsync("every tunnel has a new token", Patience, async _ => !(await ListTokenExpiriesAsync()).Intersect(oldTokens).Any());
        await tool.DropOldSigningKeysAsync(node);
        await CopyKeysAsync(expected: 1);
        await TestConnectionAsync();
    }

    // The page's step 4. Returns whether its two lines are equal.
    private async Task<bool> RenewLastingTokenAsync()
    {
        await Clusters.FollowAsync([LastingTokenCommand]);
        var lasting = await Clusters.FollowAsync([KeyCommands[2]]);
        return lasting == await Clusters.FollowAsync([KeyCommands[3]]);
    }

    private Task<string> TestConnectionAsync() => Clusters.FollowAsync([KeyCommands[1]]);

    private async Task ReplaceAuthorityAsync(string name, string hostnames)
    {
        await Clusters.FollowAsync(CommandsOf("## Certificate authorities", RotationPage).Select(command => command.Replace("CA 2", name)));
        await RenewCertificateAsync(hostnames);
    }

    private Task RenewCertificateAsync(string hostnames) =>
        ChangeSecretAsync(Reloaded, () => Clusters.FollowAsync(CertificateCommands[..^1].Select(command => command.Replace($"DNS:{ShownName}", hostnames))));

    // Waits until the page's command shows one more such line for each server.
    private async Task ChangeSecretAsync(string logged, Func<Task> change)
    {
        var showLogs = CertificateCommands[^1] with { Text = $"{CertificateCommands[^1].Text} || true" };
        var servers = (await Servers.ListAsync(Home, PicoRelease.ServerPods)).Select(pod => $"{pod["metadata"]!["name"]}").ToArray();
        var before = await Clusters.FollowAsync([showLogs]);

        await change();

        // The kubelet looks at a pod's volumes when the pod changes, which saves a minute.
        await Servers.RunAsync(["annotate", "pods", .. servers, "--overwrite", $"pico.dev/test-round={Guid.NewGuid()}", "--namespace", Home]);
        await UntilOutputAsync(showLogs, $"every server logs '{logged}'", now => servers.All(server => Count(now, server) > Count(before, server)));

        int Count(string log, string server) =>
            log.Split('\n').Count(line => line.Contains(server, StringComparison.Ordinal) && line.Contains(logged, StringComparison.Ordinal));
    }

    private async Task UpdateAgentsAsync()
    {
        var start = TimeProvider.System.GetTimestamp();
        await Clusters.UpdateAgentsAsync(throughTunnel: true);

        var authority = JsonValue.Create((await Clusters.RunAsync("cat new.pem")).Trim()).ToJsonString().Trim('"');
        await Workload.UntilAsync("every agent has the new CA", "", "pods -l pico.dev/agent", Patience, pods => pods.All(IsUpdated));
        TestNamespace.Report("the agents are updated", start);

        bool IsUpdated(JsonNode pod) => PicoRelease.IsReady(pod) && pod["spec"]!.ToJsonString().Contains(authority, StringComparison.Ordinal);
    }
}
