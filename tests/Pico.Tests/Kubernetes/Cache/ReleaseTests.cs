using System.Net;
using System.Text;
using Pico.Kubernetes.Observing;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Cache;

/// <summary>What a release makes, and what it leaves to others.</summary>
public sealed class ReleaseTests
{
    private const string Gateway = "/apis/apps/v1/namespaces/shop/deployments/pico-agent-orders";

    [Theory]
    [InlineData("", null, "first")]
    [InlineData("team: b", null, "second")]
    [InlineData("team: b", "", "first")]
    [InlineData("team: b", "first", "first")]
    [InlineData("", "unknown", "unknown")]
    [InlineData("", "elsewhere", "elsewhere")]
    [InlineData("pico.dev/release: second", "first", "second")]
    public async Task Owner_IsTheSameForEveryRelease(string labels, string? mark, string owner)
    {
        using var api = new FakeApiServer();
        Install(api, "elsewhere", "matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [billing]}]");
        Install(api, "first", "matchExpressions: [{key: team, operator: DoesNotExist}]");
        Install(api, "second");
        api.Put("/api/v1/namespaces/shop", Manifests.Parse($"metadata:\n  labels: {{{labels}}}"));
        foreach (var name in new[] { "first", "second" })
        {
            await using var leader = new RunningLeader(api, new() { Release = name });
            await Eventually.TrueAsync(() => leader.Releases.Synced.IsCompleted);

            Assert.Equal(owner, leader.Releases.OwnerOf("shop", mark));
        }
    }

    [Fact]
    public async Task SecondRelease_WritesNothing_UntilTheNamespaceNamesIt()
    {
        using var api = WithService("ports: [{port: 80}]");
        Install(api, "first");
        Install(api, "another");
        await using (var first = new RunningLeader(api, new() { Release = "first" }))
            await first.ReadyAsync("False", "NoAgents");
        var writes = api.Count("PATCH");

        await using var second = new RunningLeader(api, new() { Release = "another" });
        await Eventually.TrueAsync(() => second.Metrics.Problems is [{ Kind: ProblemKind.OtherRelease }]);
        Assert.Equal(writes, api.Count("PATCH"));

        api.Put("/api/v1/namespaces/shop", Manifests.Parse("metadata: {labels: {pico.dev/release: another}}"));
        await api.WaitAsync(a => (string?)a.Get(Gateway)!["metadata"]!["labels"]!["pico.dev/release"] == "another", "it takes over");
    }

    [Fact]
    public async Task Gateway_WithoutAMark_IsAdoptedOnlyByTheReleaseThatItConnectsTo()
    {
        using var api = WithService("ports: [{port: 80}]");
        await using (var first = new RunningLeader(api, new()))
            await first.ReadyAsync("False", "NoAgents");
        var unmarked = api.Get(Gateway)!;
        unmarked["metadata"]!["labels"]!.AsObject().Remove("pico.dev/release");
        api.Put(Gateway, unmarked);

        await using var second = new RunningLeader(api, new() { Release = "b-pico", Agent = { Server = "ws://pico-upstream.b.svc:8001" } });
        Assert.Contains("which belongs to the release pico (not found)", await second.EventAsync("orders", "OtherRelease"), StringComparison.Ordinal);

        await using var upgraded = new RunningLeader(api, new());
        await api.WaitAsync(a => (string?)a.Get(Gateway)!["metadata"]!["labels"]!["pico.dev/release"] == "pico", "it is adopted");
    }

    [Fact]
    public async Task Controller_WithThePermissionsOfAnOlderChartAndADeletedNamespace_Works()
    {
        using var api = WithService("ports: [{port: 80}]");
        api.Intercept = static r => r.RequestUri!.Segments is var path
            && (path.Contains("gone/") || path[^1] is "namespaces" or "clusterroles" or "mutatingwebhookconfigurations" or "endpoints" or "statefulsets" or "daemonsets")
            ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "Forbidden") : null;
        await using var leader = new RunningLeader(api, new() { Release = "pico", WatchNamespaces = ["gone", "shop"] });

        await leader.ReadyAsync("False", "NoAgents");
        Assert.NotNull(api.Get(Gateway));
    }

    [Theory]
    [InlineData("None", "8080", 8080)]
    [InlineData("None", "web", 9090)]
    [InlineData("10.0.0.1", "8080", 80)]
    public async Task Gateway_OfAHeadlessService_ConnectsToTheTargetPort(string address, string target, int dialed)
    {
        using var api = WithService($"clusterIP: {address}, selector: {{app: web}}, ports: [{{port: 80, targetPort: {target}}}]");
        api.Put("/apis/discovery.k8s.io/v1/namespaces/shop/endpointslices/web-1", Manifests.Slice("web", isReady: false));
        await using var leader = new RunningLeader(api, new());

        await leader.ReadyAsync("False", "NoEndpoints");
        Assert.Contains($"web.shop.svc:{dialed}\"", api.Get(Gateway)!.ToJsonString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "ServiceRefDisabled")]
    [InlineData(true, "AdmissionRefused")]
    public async Task Gateway_ThatMayNotBeMade_IsACondition(bool isSwitchedOn, string reason)
    {
        using var api = WithService("ports: [{port: 80}]");
        api.Intercept = static r => r.Method == HttpMethod.Patch && r.RequestUri!.AbsolutePath == Gateway ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "Forbidden") : null;
        await using var leader = new RunningLeader(api, new() { ServiceRefs = isSwitchedOn });

        await leader.ReadyAsync("False", reason);
        Assert.Equal(isSwitchedOn, api.Count("PATCH " + Gateway) > 0);
    }

    [Fact]
    public async Task Gateway_UnderAQuota_HasACpuLimit()
    {
        using var api = WithService("ports: [{port: 80}]");
        api.Put("/api/v1/namespaces/shop/resourcequotas/cpu", """{"spec": {"hard": {"limits.cpu": "2"}}}""");
        await using var leader = new RunningLeader(api, new());

        await leader.ReadyAsync("False", "NoAgents");
        Assert.Equal("250m", (string?)api.Get(Gateway)!["spec"]!["template"]!["spec"]!["containers"]![0]!["resources"]!["limits"]!["cpu"]);
    }

    [Fact]
    public async Task GossipKey_IsMadeOnce()
    {
        using var api = new FakeApiServer();
        var keys = new HashSet<string>();
        foreach (var term in new[] { 1, 2 })
        {
            await using var leader = new RunningLeader(api, new() { GossipKeySecret = "gossip" });
            await api.WaitAsync(a => a.Count("POST /api/v1/namespaces/pico/secrets") == term, "the leader offers a key");
            keys.Add((string)api.Get("/api/v1/namespaces/pico/secrets/gossip")!["data"]!["keys"]!);
        }

        Assert.Equal(32, Convert.FromBase64String(Encoding.ASCII.GetString(Convert.FromBase64String(Assert.Single(keys)))).Length);
    }

    [Fact]
    public async Task PullSecrets_AreCopiedWhileThereAreAgents_ButNoOtherKindAndNotOverAUsers()
    {
        const string Pull = """{"type": "kubernetes.io/dockerconfigjson", "data": {".dockerconfigjson": "e30="}}""";
        const string Copy = "/api/v1/namespaces/shop/secrets/pull";
        using var api = new FakeApiServer();
        api.Put("/api/v1/namespaces/pico/secrets/opaque", """{"type": "Opaque"}""");
        api.Put("/api/v1/namespaces/pico/secrets/taken", Pull);
        api.Put("/api/v1/namespaces/pico/secrets/pull", Pull);
        api.Put("/api/v1/namespaces/shop/secrets/taken", "{}");
        api.Put("/api/v1/namespaces/shop/pods/web", Manifests.Sidecar("web", isReady: false));
        await using var leader = new RunningLeader(api, new() { CopiedPullSecrets = ["opaque", "taken", "pull"] });

        await api.WaitAsync(a => (string?)a.Get(Copy)?["data"]![".dockerconfigjson"] == "e30=", "it is copied");
        Assert.Equal(2, api.Objects("/shop/secrets/").Length);
        api.Remove("/api/v1/namespaces/shop/pods/web");
        await api.WaitAsync(a => a.Get(Copy) is null, "the copy is removed");

        Assert.Null(Assert.Single(api.Objects("/shop/secrets/"))["data"]);
    }

    /// <summary>Adds the webhook of a release, which is younger than those before it.</summary>
    internal static void Install(FakeApiServer api, string release, string selector = "")
    {
        api.Put(
            $"/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/{release}-injector",
            Manifests.Parse($"metadata:\n  labels: {{pico.dev/component: controller}}\nwebhooks:\n- namespaceSelector: {{{selector}}}"));
        api.Now += TimeSpan.FromMinutes(1);
    }

    private static FakeApiServer WithService(string spec)
    {
        var api = new FakeApiServer();
        api.Put("/api/v1/namespaces/shop/services/web", Manifests.Parse($"spec: {{{spec}}}"));
        api.Put(RunningLeader.Orders, Manifests.ForService("orders", "web", "80"));
        return api;
    }
}
