using System.Net;
using System.Text.Json.Nodes;
using k8s.Models;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Controller;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Controller;

/// <summary>What the controller makes of the servers' registry of endpoint IDs.</summary>
public sealed class RecordedIdTests : IAsyncLifetime
{
    private const string Shop = "/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/";
    private const string Other = "/apis/pico.dev/v1alpha1/namespaces/other/picoendpoints/";
    private const string Customers = "/apis/pico.dev/v1alpha1/namespaces/pico/picocustomers/";
    private const string Command = "kubectl patch configmap pico-ids --namespace pico --patch ";

    private readonly RemoteScene _scene = new();

    private FakeApiServer Api => _scene.Api;

    public async ValueTask InitializeAsync()
    {
        await _scene.StartAsync();
        Api.Put("/apis/apps/v1/namespaces/pico/deployments/pico-controller", "{}");
    }

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Fact]
    public async Task WaitingCopy_InheritsNothingFromATypoOrAReplacement_UntilTheIdIsMoved()
    {
        Record("orders: shop");
        Api.Put(Shop + "web", Manifests.ForPods("orders", "web", more: "  access: {netwroks: [10.0.0.0/8]}"));
        Api.Put(Other + "web", Manifests.ForPods("orders", "web"));
        await using var leader = Lead();

        await _scene.UntilAsync("web", "Accepted False Invalid", Shop);
        var status = await _scene.UntilAsync("web", "Accepted False Conflict", Other);
        Assert.EndsWith(Command + """'{"data":{"orders":"other"}}'""", (string?)status["conditions"]![0]!["message"], StringComparison.Ordinal);

        Api.Remove(Shop + "web");
        Api.Now += TimeSpan.FromHours(1);
        Api.Put(Shop + "web", Manifests.ForPods("orders", "web"));
        await _scene.UntilAsync("web", "Accepted True Accepted", Shop);

        Record("orders: other");
        await _scene.UntilAsync("web", "Accepted True Accepted", Other);
        await _scene.UntilAsync("web", "Accepted False Conflict", Shop);
    }

    [Fact]
    public async Task Resource_ThatServesAnIdOfAStaleEntry_KeepsItsAgents_UntilTheyNoLongerServe()
    {
        Api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "web"));
        Api.Put("/api/v1/namespaces/shop/pods/a", Manifests.Sidecar("web", isReady: true));
        await using (var earlier = new RunningLeader(Api, new() { CheckAgents = false }))
            await earlier.ReadyAsync("True", "AgentsReady");
        Record("orders: other");
        Api.Put(Shop + "later", Manifests.ForPods("orders", "web"));

        await using var leader = Lead();

        await _scene.UntilAsync("later", "Accepted False Conflict", Shop);
        await leader.ReadyAsync("True", "AgentsReady");
        Api.Put("/api/v1/namespaces/shop/pods/a", Manifests.Sidecar("web", isReady: false));
        await _scene.UntilAsync("orders", "Accepted False Conflict", Shop);
    }

    [Theory]
    [InlineData("tokenSecretRef: {name: token}")]
    [InlineData("server: wss://agents.example.com")]
    public async Task Resource_WithItsOwnTokenOrServer_IsAccepted_ButDisplacesNobody(string field)
    {
        Record("orders: shop");
        Api.Put(Other + "web", Manifests.Parse($"spec: {{endpointId: orders, serviceRef: {{name: web, port: 80}}, {field}}}"));
        Api.Put("/api/v1/namespaces/shop/pods/original", Annotated("orders"));
        Api.Put("/api/v1/namespaces/third/pods/copy", Annotated("orders"));
        await using var leader = Lead();

        await _scene.UntilAsync("web", "Accepted True Accepted", Other);
        await Eventually.TrueAsync(() => leader.Metrics.Problems.Count > 0);
        Assert.Contains("another namespace, so the annotated pods in third get", Assert.Single(leader.Metrics.Problems).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Record_ThatTheServersNoLongerUse_KeepsNoIdFromAResource()
    {
        Record("orders: shop");
        Api.Put(Other + "web", Manifests.ForPods("orders", "web"));
        await using var leader = Lead();
        await _scene.UntilAsync("web", "Accepted False Conflict", Other);

        Api.Put(RegistryScene.Path, Manifests.Parse("{metadata: {annotations: {pico.dev/unused: 'true'}}, data: {orders: shop}}"));

        await _scene.UntilAsync("web", "Accepted True Accepted", Other);
    }

    [Theory]
    [InlineData("gone", "That namespace was deleted, and keeps the ID for a day", "move the ID here", "preview")]
    [InlineData("gone,shop", "", "share the ID", "shop,preview")]
    public async Task RefusedPod_IsNotAdvisedToShareItsIdWithADeletedNamespace(string recorded, string cause, string remedy, string namespaces)
    {
        Record($"orders: '{recorded}'");
        Api.Put("/api/v1/namespaces/shop", "{}");
        Api.Put("/api/v1/namespaces/preview", "{}");
        Api.Put("/api/v1/namespaces/preview/pods/copy", Annotated("orders"));
        await using var leader = new RunningLeader(
            Api, new() { Release = "pico", Deployment = "pico-controller", CheckAgents = false, Agent = { Server = "ws://pico-upstream.pico.svc:8001" } });

        var message = await leader.EventAsync("copy", "RegistrationRefused");

        Assert.Matches($@"another namespace\. {cause}.*Use a different ID, such as pico.dev/endpoints: ""\$\(NAMESPACE\)-orders/PORT""\. To {remedy}", message);
        Assert.EndsWith($$$"""{{{Command}}}'{"data":{"orders":"{{{namespaces}}}"}}'""", message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RefusedPod_GetsAnEventWithTheCommand_AndASharedIdIsNoProblem()
    {
        Record("orders: shop");
        Api.Put("/api/v1/namespaces/shop/pods/original", Annotated("orders"));
        Api.Put("/api/v1/namespaces/other/pods/copy", Annotated("orders"));
        await using var leader = Lead();

        Assert.EndsWith(Command + """'{"data":{"orders":"shop,other"}}'""", await leader.EventAsync("copy", "RegistrationRefused"), StringComparison.Ordinal);
        await Eventually.TrueAsync(() => leader.Metrics.Problems is [{ Kind: ProblemKind.EndpointTaken }]);

        Record("orders: 'shop,other'");
        await Eventually.TrueAsync(() => leader.Metrics.Problems.Count == 0);
    }

    [Fact]
    public async Task Customer_GetsNoRecordedId_AlsoOfATeamWithoutPods_UntilItsEntryIsRemoved()
    {
        Record("acme-web: shop, acme-db: shop, acme-kept: ''");
        Api.Put("/api/v1/namespaces/shop/pods/db", Annotated("acme-db"));
        Api.Put(Customers + "acme", Customer("[{name: web, port: 80}, {name: db}, {name: kept}, {name: own}]"));
        await using var leader = Lead();

        var status = await _scene.UntilAsync("acme", "Ready False Conflict", Customers);
        Assert.Equal("""["acme-own"]""", status["heldIds"]!.ToJsonString());
        Assert.Contains("This ID belongs to the namespace shop", status.ToJsonString(), StringComparison.Ordinal);
        Assert.Empty(Api.Objects(RemoteScene.Endpoints));

        Record("acme-db: shop");
        await _scene.UntilAsync("acme-web", "Programmed True ServiceCreated");
    }

    [Fact]
    public async Task Customer_WhileTheRegistryCannotBeReadYet_GetsNoRecordedId()
    {
        var failures = 0;
        Record("acme-web: shop");
        Api.Put(Customers + "acme", Customer("[{name: web}]"));
        Api.Intercept = request => request.RequestUri!.Query.Contains("pico-ids", StringComparison.Ordinal) && ++failures <= 3
            ? FakeApiServer.Fail(HttpStatusCode.InternalServerError, "not now")
            : null;

        await using var leader = Lead();

        Assert.Null((await _scene.UntilAsync("acme", "Ready False Conflict", Customers))["heldIds"]);
    }

    [Fact]
    public async Task Customer_ThatHoldsARecordedId_HasItsEntryRemoved_AndSoKeepsItThroughARestore()
    {
        Record("acme-db: shop, acme-web: shop");
        var customer = Customer("[{name: web}, {name: db}]");
        customer["status"] = Manifests.Parse("heldIds: [acme-db]");
        Api.Put(Customers + "acme", customer);
        await using (Lead())
            await Api.WaitAsync(api => RegistryScene.EntriesIn(api) == "acme-web=shop", "the entry is removed");

        Api.Put(Customers + "acme", Api.Export(Customers + "acme"));
        await using var leader = Lead();

        Assert.Equal("""["acme-db"]""", (await _scene.UntilAsync("acme", "Ready False Conflict", Customers))["heldIds"]!.ToJsonString());
    }

    [Theory]
    [InlineData(true, "kept=shop returned=back shared=shop")]
    [InlineData(false, "gone=gone kept=shop returned=back shared=gone,shop")]
    public async Task Entry_IsRemovedADayAfterItsNamespace_WhoeverLeads_WhereNamespacesMayBeListed(bool mayList, string left)
    {
        const string Entries = "gone: gone, kept: shop, returned: back, shared: 'gone,shop'";
        Record(Entries);
        Api.Put("/api/v1/namespaces/shop", "{}");
        Api.Intercept = request =>
            !mayList && request.RequestUri!.AbsolutePath == "/api/v1/namespaces" ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "no") : null;
        var (clock, stop, options) = (new TestClock(), TestContext.Current.CancellationToken, new ControllerOptions { Release = "pico" });
        await using var leader = new RunningLeader(Api, options);
        await leader.Releases.Synced;
        using var client = Api.Connect(PacedClock.Shared);
        var whole = RegistryScene.EntriesIn(Api);

        await PruneAsNewLeaderAsync();
        Api.Now += TimeSpan.FromHours(23);
        Api.Put("/api/v1/namespaces/back", "{}");
        await PruneAsNewLeaderAsync();
        Assert.Equal(whole, RegistryScene.EntriesIn(Api));

        Api.Remove("/api/v1/namespaces/back");
        Api.Now += TimeSpan.FromMinutes(61);
        await PruneAsNewLeaderAsync();
        Assert.Equal(left, RegistryScene.EntriesIn(Api));
        Assert.Equal(mayList ? ["back"] : [], (await ReadRegistryAsync()).MissingSince.Keys);

        async Task<IdRegistry> ReadRegistryAsync() => new((await client.GetAsync<V1ConfigMap>(ResourceTypes.ConfigMaps, "pico", "pico-ids", stop))!);

        async Task PruneAsNewLeaderAsync()
        {
            var view = new ClusterView(client, options, leader.Releases, clock, NullLogger.Instance);
            view.Claims.NoteRecord(await ReadRegistryAsync());
            await new IdRegistryPruner(client, view, clock, NullLogger.Instance).PruneAsync(stop);
        }
    }

    private static JsonObject Customer(string entries) =>
        Manifests.Parse($"spec: {{credentials: [{{sha256: {new string('a', 64)}}}], endpoints: {entries}}}");

    private static JsonObject Annotated(string id)
    {
        var pod = Manifests.Sidecar("web", isReady: true);
        pod["metadata"]!["annotations"] = Manifests.Parse($"pico.dev/endpoints: {id}/80");
        pod["spec"] = Manifests.Parse($"containers: [{{name: pico-agent, env: [{{name: PICO_ENDPOINTS, value: {id}/80}}]}}]");
        return pod;
    }

    private void Record(string entries) => Api.Put(RegistryScene.Path, Manifests.Parse($"data: {{{entries}}}"));

    private RunningLeader Lead() => new(Api, new()
    {
        Deployment = "pico-controller",
        CheckAgents = false,
        Agent = { Server = "ws://pico-upstream.pico.svc:8001" },
        Remote = { ServerLabels = ["app=pico"] },
    });
}
