using System.Text.Json.Nodes;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Customers;

/// <summary>An entry without a Service keeps its ID from workloads that come later, and takes none from those that were there.</summary>
public sealed class HeldIdTests : IAsyncLifetime
{
    private const string Records = "/apis/pico.dev/v1alpha1/namespaces/pico/picocustomers/";
    private const string Clusters = "/apis/pico.dev/v1alpha1/namespaces/pico/picoworkloadclusters/";
    private const string Tenant = "/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/";

    private readonly RemoteScene _scene = new() { Customers = [] };

    private FakeApiServer Api => _scene.Api;

    public async ValueTask InitializeAsync() => await _scene.StartAsync();

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Fact]
    public async Task Workload_ThatComesLaterOrIsEdited_IsInConflict_UntilTheEntryGoes()
    {
        Api.Put(Tenant + "older", Manifests.ForPods("orders", "orders"));
        Put("[{name: db}, {name: web}]");
        await using var leader = _scene.Lead();
        var status = await _scene.UntilAsync("acme", "Ready False NotConnected", Records);
        Assert.Equal("""["acme-db","acme-web"] false false""", $"{status["heldIds"]!.ToJsonString()} {status["ready"]} {status["connected"]}");

        Api.Put(Tenant + "later", Manifests.ForPods("acme-db", "db"));
        Api.Put(Tenant + "older", Manifests.ForPods("acme-web", "orders"));

        await _scene.UntilAsync("later", "Accepted False Conflict", Tenant);
        await _scene.UntilAsync("older", "Accepted False Conflict", Tenant);
        Assert.Empty(Api.Objects(RemoteScene.Endpoints));

        Put("[{name: web}]");
        await _scene.UntilAsync("later", "Accepted True Accepted", Tenant);
        Assert.Equal("""["acme-web"]""", (await _scene.UntilAsync("acme", "Ready False NotConnected", Records))["heldIds"]!.ToJsonString());
    }

    [Fact]
    public async Task Workload_ThatWasThere_KeepsItsId_AndTheRecordTakesItAfterwards()
    {
        Api.Put(Tenant + "db", Manifests.ForPods("acme-db", "db"));
        Put("[{name: db}]");
        await using var leader = _scene.Lead();

        Assert.Null((await _scene.UntilAsync("acme", "Ready False Conflict", Records))["heldIds"]);
        await _scene.UntilAsync("db", "Accepted True Accepted", Tenant);

        Api.Remove(Tenant + "db");
        Assert.Equal("""["acme-db"]""", (await _scene.UntilAsync("acme", "Ready False NotConnected", Records))["heldIds"]!.ToJsonString());
    }

    [Fact]
    public async Task Hold_OutlastsTheControllerAndAMistakeInTheEntry_AndLeavesRoomForARemotePicoEndpoint()
    {
        Put("[{name: db}]");
        await using (_scene.Lead())
            await _scene.UntilAsync("acme", "Ready False NotConnected", Records);
        Put("[{name: db, protocol: UDP}]");
        Api.Put(Tenant + "db", Manifests.ForPods("acme-db", "db"));

        await using var leader = _scene.Lead();

        Assert.Equal("""["acme-db"]""", (await _scene.UntilAsync("acme", "Ready False Invalid", Records))["heldIds"]!.ToJsonString());
        await _scene.UntilAsync("db", "Accepted False Conflict", Tenant);
        _scene.Put("acme-db");
        await _scene.UntilAsync("acme-db", "Programmed True ServiceCreated");
    }

    [Fact]
    public async Task ClustersItem_TakesItsIdFromAnOlderWorkload_AlsoWhileItIsInvalid()
    {
        Api.Put(Tenant + "db", Manifests.ForPods("store-17-db", "db"));
        Api.Put(Tenant + "web", Manifests.ForPods("store-17-web", "web"));
        Api.Put("/apis/pico.dev/v1alpha1/namespaces/shop/picoworkloadclusters/store-17", Manifests.Parse("spec: {endpoints: [{name: web, namespace: shop}]}"));
        await using var leader = _scene.Lead();
        await _scene.UntilAsync("db", "Accepted True Accepted", Tenant);

        Api.Put(Clusters + "store-17", Manifests.Parse("spec: {endpoints: [{name: db}]}"));

        await _scene.UntilAsync("db", "Accepted False Conflict", Tenant);
        await _scene.UntilAsync("web", "Accepted True Accepted", Tenant);
        _scene.Put("store-17-db");
        await _scene.UntilAsync("store-17-db", "Programmed True ServiceCreated");
        var status = await _scene.UntilAsync("store-17-db", "Ready False NotConnected");
        Assert.Contains("see the PicoWorkloadCluster store-17", status.ToJsonString(), StringComparison.Ordinal);

        Api.Remove(RemoteScene.Endpoints + "store-17-db");
        Api.Remove(Clusters + "store-17");
        await _scene.UntilAsync("db", "Accepted True Accepted", Tenant);
    }

    [Fact]
    public async Task ClustersItem_TakesItsIdFromACustomer_WhoseServiceMustNotLeadToIt()
    {
        Put("[{name: db, port: 5432}, {name: web, port: 80}]");
        await using var leader = _scene.Lead();
        await _scene.UntilAsync("acme-db", "Programmed True ServiceCreated");

        Api.Put(Clusters + "acme", Manifests.Parse("spec: {endpoints: [{name: db, namespace: shop}]}"));

        await _scene.UntilAsync("acme", "Ready False Conflict", Records);
        await Api.WaitAsync(api => api.Get(RemoteScene.Endpoints + "acme-db") is null, "the customer's PicoEndpoint is deleted");
        Assert.NotNull(Api.Get(RemoteScene.Endpoints + "acme-web"));

        Api.Remove(Clusters + "acme");
        await _scene.UntilAsync("acme-db", "Programmed True ServiceCreated");
    }

    private void Put(string entries)
    {
        JsonNode resource = Manifests.Parse($"spec: {{credentials: [{{sha256: {new string('a', 64)}}}], endpoints: {entries}}}");
        resource["status"] = Api.Get(Records + "acme")?["status"]?.DeepClone();
        Api.Put(Records + "acme", resource.AsObject());
    }
}
