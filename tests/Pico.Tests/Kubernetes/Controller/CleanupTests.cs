using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Controller;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Controller;

public sealed class CleanupTests
{
    private const string Map = "/api/v1/namespaces/shop/configmaps/pico-agent-endpoints";
    private const string Unmarked = """{"metadata": {"labels": {"app.kubernetes.io/managed-by": "pico-controller"}}}""";

    [Fact]
    public async Task Cleanup_BesideAnotherRelease_RemovesOnlyWhatHasItsOwnMark()
    {
        using var api = new FakeApiServer();
        api.Put("/apis/rbac.authorization.k8s.io/v1/clusterroles/other-controller", Manifests.Parse("metadata: {labels: {pico.dev/component: controller}}"));
        api.Put(Map, Unmarked);
        foreach (var name in new[] { "pico", "other" })
        {
            api.Put($"/apis/apps/v1/namespaces/shop/deployments/pico-agent-{name}", Manifests.Parse($"metadata:\n  labels: {{app.kubernetes.io/managed-by: pico-controller, pico.dev/release: {name}}}"));
            api.Put($"/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/{name}", Manifests.ForService(name, "web", "80"));
        }

        Assert.Equal(1, await RunAsync(api));

        Assert.Null(api.Get("/apis/apps/v1/namespaces/shop/deployments/pico-agent-pico"));
        Assert.Equal([null, "Uninstalled"], api.Objects("/picoendpoints/").Select(e => (string?)e["status"]?["conditions"]![2]!["reason"]));
    }

    [Fact]
    public async Task Cleanup_WithAControllerOnADeadNodeAndAClosedNamespace_RemovesTheRestAndSaysWhatFailed()
    {
        using var api = new FakeApiServer();
        api.Intercept = static r => r.RequestUri!.AbsolutePath.Contains("/gone/", StringComparison.Ordinal) ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "Forbidden") : null;
        api.Put("/apis/apps/v1/namespaces/pico/deployments/pico-controller", """{"spec": {"selector": {"matchLabels": {"app": "controller"}}}}""");
        api.Put("/api/v1/namespaces/pico/pods/stuck", """{"metadata": {"labels": {"app": "controller"}}}""");
        api.Put("/apis/coordination.k8s.io/v1/namespaces/pico/leases/pico-controller", """{"spec": {"holderIdentity": "stuck"}}""");
        api.Put(Map, Unmarked);

        var failure = await Assert.ThrowsAsync<IOException>(() => RunAsync(api, "gone", "shop"));

        Assert.Contains("cannot remove deployments in gone", failure.Message, StringComparison.Ordinal);
        Assert.Null(api.Get(Map));
    }

    [Fact]
    public async Task Cleanup_WhileAControllerRenewsItsLease_RemovesNothing()
    {
        using var api = new FakeApiServer();
        api.Put(Map, Unmarked);
        api.Intercept = _ =>
        {
            api.Put("/apis/coordination.k8s.io/v1/namespaces/pico/leases/pico-controller", Manifests.Parse($"spec: {{holderIdentity: new, leaseTransitions: {api.Requests.Count}}}"));
            return null;
        };

        var failure = await Assert.ThrowsAsync<IOException>(() => RunAsync(api));

        Assert.Contains("still running", failure.Message, StringComparison.Ordinal);
        Assert.NotNull(api.Get(Map));
    }

    [Theory]
    [InlineData("leases")]
    [InlineData("clusterroles")]
    public async Task Cleanup_ThatCannotSeeWhoElseIsAtWork_LeavesWhatIsInDoubt(string kind)
    {
        using var api = new FakeApiServer { Intercept = r => r.RequestUri!.Segments[^1] == kind ? FakeApiServer.Fail(HttpStatusCode.TooManyRequests, "TooManyRequests") : null };
        api.Put(Map, Unmarked);

        await Assert.ThrowsAsync<IOException>(() => RunAsync(api));

        Assert.NotNull(api.Get(Map));
    }

    [Fact]
    public async Task Cleanup_AtABusyApiServer_AsksAgain_AndRemovesEverything()
    {
        using var api = new FakeApiServer();
        api.Intercept = _ => api.Requests.Count % 2 == 1 ? FakeApiServer.Fail(HttpStatusCode.TooManyRequests, "TooManyRequests") : null;
        api.Put(Map, Unmarked);

        Assert.Equal(1, await RunAsync(api));

        Assert.Null(api.Get(Map));
    }

    [Theory]
    [InlineData("http://api/k8s/clusters/c-1")]
    [InlineData("http://api/k8s/clusters/c-1/")]
    public async Task Cleanup_AtAServerWithAPath_AsksBelowIt_AndFailsIfNoApiIsThere(string server)
    {
        using var api = new FakeApiServer { Intercept = static _ => new(HttpStatusCode.NotFound) };
        var client = new KubeClient(new HttpClient(api, disposeHandler: false) { BaseAddress = new(server) }, null, PacedClock.Shared);
        using var cleanup = new ControllerCleanup(new ControllerOptions { Namespace = "pico" }, "pico-controller", client, PacedClock.Shared, NullLogger.Instance);

        var failure = await Assert.ThrowsAsync<IOException>(() => cleanup.RunAsync(TestContext.Current.CancellationToken));

        Assert.Contains(
            "at http://api/k8s/clusters/c-1, because a controller may still be running: cannot stop the Deployment pico-controller: 404",
            failure.Message, StringComparison.Ordinal);
        Assert.All(api.Requests, r => Assert.StartsWith("GET /k8s/clusters/c-1/api", r, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Cleanup_RemovesWhatControllersMade_AndNothingElse()
    {
        const string Managed = """{"metadata": {"labels": {"app.kubernetes.io/managed-by": "pico-controller"}}}""";
        using var api = new FakeApiServer();
        api.Put("/apis/apps/v1/namespaces/shop/deployments/pico-agent-a", Managed);
        api.Put("/api/v1/namespaces/shop/serviceaccounts/pico-agent-a", Managed);
        api.Put("/api/v1/namespaces/billing/configmaps/pico-agent-endpoints", Managed);
        api.Put("/apis/coordination.k8s.io/v1/namespaces/pico/leases/pico-controller", Managed);
        api.Put("/api/v1/namespaces/pico/secrets/pico-webhook-certificate", Managed);
        api.Put("/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/a", Manifests.ForPods("a", "a"));
        api.Put("/api/v1/namespaces/pico/secrets/mine", "{}");
        using var cleanup = new ControllerCleanup(new ControllerOptions { Namespace = "pico" }, "", api.Connect(PacedClock.Shared), PacedClock.Shared, NullLogger.Instance);

        var count = await cleanup.RunAsync(TestContext.Current.CancellationToken);

        Assert.Equal(5, count);
        Assert.Equal(["a", "mine"], api.Objects("/").Select(o => (string?)o["metadata"]!["name"]).Order());
        Assert.Equal(0, await cleanup.RunAsync(TestContext.Current.CancellationToken));
    }

    [Fact(Timeout = 20_000)]
    public async Task Cleanup_StopsTheControllers_BeforeItRemovesWhatTheyMade()
    {
        using var api = new FakeApiServer();
        api.Put("/apis/apps/v1/namespaces/pico/deployments/pico-controller", """{"spec": {"replicas": 2, "selector": {"matchLabels": {"app": "controller"}}}}""");
        api.Put("/api/v1/namespaces/pico/pods/pico-controller-1", """{"metadata": {"labels": {"app": "controller"}}}""");
        api.Put("/api/v1/namespaces/shop/configmaps/pico-agent-endpoints", """{"metadata": {"labels": {"app.kubernetes.io/managed-by": "pico-controller"}}}""");
        var time = new TestClock();
        using var cleanup = new ControllerCleanup(
            new ControllerOptions { Namespace = "pico" }, "pico-controller", api.Connect(PacedClock.Shared), time, NullLogger.Instance);

        var running = cleanup.RunAsync(TestContext.Current.CancellationToken);
        await api.WaitAsync(a => a.Count("GET /api/v1/namespaces/pico/pods?") > 0, "it looks for the controllers' pods");

        Assert.Equal(0, (int?)api.Get("/apis/apps/v1/namespaces/pico/deployments/pico-controller")!["spec"]!["replicas"]);
        Assert.NotNull(api.Get("/api/v1/namespaces/shop/configmaps/pico-agent-endpoints"));

        api.Remove("/api/v1/namespaces/pico/pods/pico-controller-1");
        await time.SkipPausesAsync(running, TimeSpan.FromSeconds(1), typeof(ControllerCleanup));

        Assert.Equal(1, await running);
        Assert.NotNull(api.Get("/apis/apps/v1/namespaces/pico/deployments/pico-controller"));
    }

    [Fact]
    public async Task Cleanup_WhereTheControllersAreGone_RemovesWhatIsLeft()
    {
        using var api = new FakeApiServer();
        api.Put("/api/v1/namespaces/shop/configmaps/pico-agent-endpoints", """{"metadata": {"labels": {"app.kubernetes.io/managed-by": "pico-controller"}}}""");
        api.Put("/api/v1/namespaces/billing/configmaps/pico-agent-endpoints", """{"metadata": {"labels": {"app.kubernetes.io/managed-by": "somebody"}}}""");
        using var cleanup = new ControllerCleanup(
            new ControllerOptions { Namespace = "pico" }, "pico-controller", api.Connect(PacedClock.Shared), PacedClock.Shared, NullLogger.Instance);

        Assert.Equal(1, await cleanup.RunAsync(TestContext.Current.CancellationToken));
        Assert.NotNull(api.Get("/api/v1/namespaces/billing/configmaps/pico-agent-endpoints"));
    }

    private static async Task<int> RunAsync(FakeApiServer api, params string[] namespaces)
    {
        var time = new TestClock();
        using var cleanup = new ControllerCleanup(
            new ControllerOptions { Namespace = "pico", WatchNamespaces = namespaces }, "pico-controller", api.Connect(time), time, NullLogger.Instance);
        var running = cleanup.RunAsync(TestContext.Current.CancellationToken);
        await time.SkipPausesAsync(running, TimeSpan.FromSeconds(5), typeof(ControllerCleanup), typeof(KubeClient));
        return await running;
    }
}
