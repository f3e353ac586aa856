using System.Net;
using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Workload;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Ids;

/// <summary>After a plain installation, an endpoint ID belongs to the first namespace that registers it.</summary>
[Collection(nameof(Alone))]
public sealed class IdOwnerTests(PicoRelease pico)
{
    private const string Home = PicoRelease.Namespace;
    private const string Injected = "pico.dev/inject: \"true\"";
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Fact]
    [Trait(IPFamily.Trait, IPFamily.IPv6)]
    public async Task AnnotatedPod_KeepsItsId_FromACopyAPicoEndpointAndACustomer_UntilAnAdministratorSharesIt()
    {
        await using var owner = await pico.CreateNamespaceAsync();
        await using var other = await pico.CreateNamespaceAsync();
        var customer = owner.Endpoint("acme");
        var id = $"{customer}-web";
        await owner.DeployAsync(Manifests.Service("original", $"pico.dev/endpoints: {id}/8080"), "original");
        await UntilOnlyAsync(owner, id, "original-");

        await other.DeployAsync(Manifests.Service("copy", $"pico.dev/endpoints: '{id}/8080,{other.Endpoint("own")}/8080'"), "copy");
        await other.UntilAllServeAsync(other.Endpoint("own"), Patience);
        await UntilOnlyAsync(owner, id, "original-");
        await other.ApplyAsync(Manifests.Endpoint("thief", id, "copy"));
        await UntilConflictAsync(other, "pep/thief");
        await pico.Kubectl.ApplyAsync(Home, $$"""
            apiVersion: pico.dev/v1alpha1
            kind: PicoCustomer
            metadata: {name: {{customer}} }
            spec: {credentials: [{sha256: {{new string('a', 64)}} }], endpoints: [{name: web, port: 80}]}
            """);
        try
        {
            await pico.Kubectl.UntilAsync("the customer is refused", Home, $"pcu/{customer}", Patience, pcu => Conditions.IsFalse(pcu, "Ready", "Conflict"));
            await UntilOnlyAsync(owner, id, "original-");

            await ScaleAsync(owner, "original", 0);
            await owner.Kubectl.UntilGoneAsync(owner.Name, "pods", Patience);
            Assert.EndsWith($"belongs to namespace {owner.Name}", await BareAgent.TryAsync(other, Home, id), StringComparison.Ordinal);
            await ScaleAsync(owner, "original", 1);
            await UntilOnlyAsync(owner, id, "original-");
        }
        finally
        {
            await pico.Kubectl.RunAsync("delete", $"pcu/{customer}", "--namespace", Home);
        }

        await using var admin = await PodPort.ForwardAsync(pico.Kubectl, Home, "service/pico-admin", 8003);
        Assert.Matches($"owner +namespace {owner.Name}", (await PicoProgram.RunAsync("status", "endpoint", id, "--server", $"{admin.Address}")).Text);
        await other.Kubectl.RunAsync("delete", "pep/thief", "--namespace", other.Name);
        await RunCommandOfEventAsync(other);
        Assert.Equal(((string[])[owner.Name, other.Name]).Order(), await new IdRegistry(pico.Kubectl).OwnersOfAsync(id));
        await ScaleAsync(owner, "original", 0);
        await UntilOnlyAsync(owner, id, "copy-");
    }

    [Fact]
    public async Task WaitingCopy_InheritsNothing_FromATypoOrAReplacement()
    {
        await using var owner = await pico.CreateNamespaceAsync();
        await using var other = await pico.CreateNamespaceAsync();
        var id = owner.Endpoint("orders");
        var manifest = Manifests.Endpoint("web", id, "owner");
        await owner.ApplyAsync(manifest);
        await Task.WhenAll(owner.DeployAsync(Manifests.Service("owner", Injected), "owner"), other.DeployAsync(Manifests.Service("copy", Injected), "copy"));
        await UntilOnlyAsync(owner, id, "owner-");
        await other.ApplyAsync(Manifests.Endpoint("web", id, "copy"));
        await UntilConflictAsync(other, "pep/web");

        await owner.ApplyAsync(manifest + "\n  access: {token: true, netwroks: [10.0.0.0/8]}");
        await owner.Kubectl.UntilAsync("the typo is found", owner.Name, "pep/web", Patience, pep => Conditions.IsFalse(pep, "Accepted", "Invalid"));
        await AssertCopyIsRefusedAsync();
        await owner.ApplyAsync(manifest);
        await UntilOnlyAsync(owner, id, "owner-");

        await owner.Kubectl.RunAsync("delete", "pep/web", "--namespace", owner.Name);
        await AssertCopyIsRefusedAsync();
        await owner.ApplyAsync(manifest);
        await owner.Kubectl.UntilAsync("the new resource is ready", owner.Name, "pep/web", Patience, pep => Conditions.IsTrue(pep, "Ready"));
        await UntilOnlyAsync(owner, id, "owner-");

        async Task AssertCopyIsRefusedAsync()
        {
            Assert.EndsWith($"belongs to namespace {owner.Name}", await BareAgent.TryAsync(other, Home, id), StringComparison.Ordinal);
            Assert.True(Conditions.IsFalse((await other.Kubectl.FindAsync(other.Name, "pep/web"))!, "Accepted", "Conflict"));
        }
    }

    [Fact]
    public async Task PodBesideTheServers_GetsNoRequestForAnIdThatAStoresRuleNames()
    {
        await using var store = await pico.CreateNamespaceAsync();
        await using var hub = await pico.CreateNamespaceAsync();
        var (id, cluster, key) = (store.Endpoint("catalog"), store.Endpoint("store"), new ClusterKey());
        await pico.Kubectl.ApplyAsync(Home, ClusterKey.Resource(cluster, $"jwks: '{key.Jwks}', namespaces: {{shop: [{id}]}}"));
        try
        {
            await pico.Kubectl.UntilAsync("the servers know the store", Home, $"pwc/{cluster}", Patience, pwc => Conditions.IsTrue(pwc, "Accepted"));
            await store.ApplyAsync($$"""
                apiVersion: v1
                kind: Pod
                metadata: {name: store-1}
                spec:
                  {{Manifests.Container.ReplaceLineEndings("\n  ")}}
                    - name: agent
                      image: {{Images.Agent}}
                      imagePullPolicy: IfNotPresent
                      args: [agent, "--server=ws://pico-upstream.{{Home}}.svc:8001", "--token={{key.MintToken()}}", {{id}}/8080]
                """);
            await hub.DeployAsync(Manifests.Service("hub", $"pico.dev/endpoints: '{id}/8080,{hub.Endpoint("own")}/8080'"), "hub");
            await hub.UntilAllServeAsync(hub.Endpoint("own"), Patience);

            await UntilOnlyAsync(store, id, "store-");

            await RunCommandOfEventAsync(hub);
            await store.Kubectl.RunAsync("delete", "pod/store-1", "--namespace", store.Name, "--wait=false");
            await UntilOnlyAsync(hub, id, "hub-");
        }
        finally
        {
            await pico.Kubectl.RunAsync("delete", $"pwc/{cluster}", "--namespace", Home);
        }
    }

    [Fact]
    public async Task NewId_OfTwoNamespacesAtTwoServersAtOnce_GoesToExactlyOne()
    {
        await using var a = await pico.CreateNamespaceAsync();
        await using var b = await pico.CreateNamespaceAsync();
        var servers = await pico.ServersAsync();
        await using var first = await BareAgent.ConnectAsync(a, Home, servers[0].Target);
        await using var second = await BareAgent.ConnectAsync(b, Home, servers[1].Target);
        var winsOfA = 0;

        for (var round = 0; round < 100; round++)
        {
            var id = a.Endpoint($"race-{round}");
            var refusals = await Task.WhenAll(first.RegisterAsync(id), second.RegisterAsync(id));

            var winner = Assert.Single(await new IdRegistry(pico.Kubectl).OwnersOfAsync(id));
            var loss = $"endpoint_not_permitted: endpoint {id} belongs to namespace {winner}";
            Assert.Equal(winner == a.Name ? [null, loss] : (string?[])[loss, null], refusals);
            winsOfA += winner == a.Name ? 1 : 0;
        }

        TestContext.Current.SendDiagnosticMessage($"The first namespace won {winsOfA} of 100 races, and the second the rest");
    }

    [Fact]
    public async Task ManyNewIds_AtOnce_AreServedWithinAMinute()
    {
        await using var team = await pico.CreateNamespaceAsync();
        string[] ids = [.. Enumerable.Range(0, 500).Select(number => team.Endpoint($"id-{number}"))];
        var start = TimeProvider.System.GetTimestamp();

        var pods = ids.Chunk(250).Select((part, i) => Manifests.Service($"web{i}", $"pico.dev/endpoints: '{string.Join("/8080,", part)}/8080'"));
        await team.ApplyAsync(string.Join("\n---\n", pods));
        await team.UntilAllServeAsync(ids[0], Patience);
        var server = (await pico.ServersAsync())[0];
        await Parallel.ForEachAsync(ids, async (id, _) => await Eventually.TrueAsync(
            $"{id} is served", Patience, async stop => (await server.GetAsync(id, cancellationToken: stop)).Status == HttpStatusCode.OK));

        TestNamespace.Report("500 new IDs have each answered, their pods' start included,", start);
        Assert.InRange(TimeProvider.System.GetElapsedTime(start), TimeSpan.Zero, TimeSpan.FromMinutes(1));
    }

    private static Task<string> ScaleAsync(TestNamespace team, string deployment, int replicas) =>
        team.Kubectl.RunAsync("scale", $"deployment/{deployment}", $"--replicas={replicas}", "--namespace", team.Name);

    private static Task<JsonNode> UntilConflictAsync(TestNamespace team, string name) =>
        team.Kubectl.UntilAsync($"{name} is refused", team.Name, name, Patience, pep => Conditions.IsFalse(pep, "Accepted", "Conflict"));

    // Once every server reaches these pods, 40 requests at each reach no other.
    private static async Task UntilOnlyAsync(TestNamespace team, string id, string pods)
    {
        await team.UntilAllAnswerAsync(id, Patience, (_, body) => body.StartsWith(pods, StringComparison.Ordinal));
        foreach (var server in await team.Pico.ServersAsync())
        {
            for (var request = 0; request < 40; request++)
                Assert.StartsWith(pods, (await server.GetAsync(id)).Body, StringComparison.Ordinal);
        }
    }

    private static async Task RunCommandOfEventAsync(TestNamespace team)
    {
        string? command = null;
        await team.Kubectl.UntilAsync("an Event has the command", team.Name, "events --field-selector involvedObject.kind=Pod", Patience, events =>
            (command = events.Select(item => FindCommand($"{item["message"]}")).FirstOrDefault(text => text is not null)) is not null);
        (await new Command(Tool.Bash, "-c", command!) { Environment = team.Kubectl.Environment }.RunAsync()).Succeeded();

        static string? FindCommand(string message) =>
            message.IndexOf("kubectl patch", StringComparison.Ordinal) is >= 0 and var start ? message[start..(message.LastIndexOf('\'') + 1)] : null;
    }
}
