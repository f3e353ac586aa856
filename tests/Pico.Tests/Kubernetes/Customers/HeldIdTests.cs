using System.Text.Json.Nodes;
using Pico.Tests.Kubernetes.Remote;
using static Pico.Tests.Kubernetes.Remote.RemoteScene;

namespace Pico.Tests.Kubernetes.Customers;

/// <summary>An entry without a Service keeps its ID from workloads that come later, and takes none from those that were there.</summary>
public sealed class HeldIdTests : IAsyncLifetime
{
    private const string Records = "/apis/pico.dev/v1alpha1/namespaces/pico/picocustomers/";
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
        Assert.Empty(Api.Objects(Endpoints));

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

    private void Put(string entries)
    {
        JsonNode resource = Manifests.Parse($"spec: {{credentials: [{{sha256: {new string('a', 64)}}}], endpoints: {entries}}}");
        resource["status"] = Api.Get(Records + "acme")?["status"]?.DeepClone();
        Api.Put(Records + "acme", resource.AsObject());
    }
}
