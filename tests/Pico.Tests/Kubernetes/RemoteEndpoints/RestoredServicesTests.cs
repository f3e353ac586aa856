using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Controller;
using Pico.Tests.Fixtures.Kubernetes;
using static Pico.Tests.Fixtures.Kubernetes.RemoteScene;

namespace Pico.Tests.Kubernetes.RemoteEndpoints;

/// <summary>What a leading controller does with the Service, NetworkPolicy and PicoEndpoint of a customer that come from a backup.</summary>
public sealed class RestoredServicesTests : IAsyncLifetime
{
    private const string Created = "Programmed True ServiceCreated";
    private const string Record = "/apis/pico.dev/v1alpha1/namespaces/pico/picocustomers/acme";
    private const string Endpoint = RemoteScene.Endpoints + "acme-db";
    private const string Service = Services + "acme-db";
    private const string Policy = Policies + "pico-remote-acme-db";

    private readonly RemoteScene _scene = new() { Customers = [] };
    private readonly Dictionary<string, JsonObject> _backup = [];
    private int? _port;

    private FakeApiServer Api => _scene.Api;

    public async ValueTask InitializeAsync()
    {
        await _scene.StartAsync();
        Api.Put(Policies + "pico-server", "{}");
        Api.Put(Record, Manifests.Parse($"spec: {{credentials: [{{sha256: {new string('a', 64)}}}], endpoints: [{{name: db, protocol: TCP, port: 5432}}]}}"));
        await using (_scene.Lead())
            await _scene.UntilAsync("acme-db", Created);
        _port = _scene.TargetPort("acme-db");
        foreach (var path in (string[])[Record, Endpoint, Service, Policy])
            _backup[path] = Api.Export(path);
    }

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Fact]
    public async Task Service_BeforeItsRecord_SelectsNoServer_AndThenKeepsItsPorts()
    {
        _backup[Service]["spec"]!["ports"]![0]!["nodePort"] = 30432;
        Restore(Service, Policy);
        await using var leader = _scene.Lead();
        await Api.WaitAsync(api => Selects(Service) == "false" && api.Get(Policy) is null, "it leads nowhere");

        Restore(Record);

        Assert.Equal(_port, (int?)(await _scene.UntilAsync("acme-db", Created))["targetPort"]);
        Assert.Equal(("true", 30432), (Selects(Service), (int?)Api.Get(Service)!["spec"]!["ports"]![0]!["nodePort"]));
        Assert.Equal((Uid(Endpoint), Uid(Policies + "pico-server")), (Owner(Service), Owner(Policy)));
    }

    /// <summary>The copy's name sorts first, which decides between two Services that have the same right to a port.</summary>
    [Fact]
    public async Task Copies_AndObjectsOfAnotherRelease_AreUntouched_AndTakeNoPort()
    {
        var foreign = _backup[Service].DeepClone().AsObject();
        foreign["metadata"]!["labels"]!["pico.dev/release"] = "other";
        foreign["metadata"]!["labels"]!["pico.dev/made-for"] = "other-db";
        foreign["spec"]!["ports"]![0]!["targetPort"] = 30000;
        Api.Put(Services + "other-db", foreign);
        Api.Put(Services + "a-copy", _backup[Service]);
        Api.Put(Policies + "pico-remote-a-copy", _backup[Policy]);
        var before = Bystanders();
        Restore(Service);
        await using var leader = _scene.Lead();
        await Api.WaitAsync(_ => Selects(Service) == "false", "the original leads nowhere");

        Restore(Record);

        Assert.Equal(_port, (int?)(await _scene.UntilAsync("acme-db", Created))["targetPort"]);
        Assert.Equal(before, Bystanders());

        string Bystanders() => $"{Api.Get(Services + "other-db")} {Api.Get(Services + "a-copy")} {Api.Get(Policies + "pico-remote-a-copy")}";
    }

    [Fact]
    public async Task Policy_OfAnotherRelease_StaysAndIsNamed()
    {
        _backup[Policy]["metadata"]!["labels"]!["pico.dev/release"] = "other";
        Restore(Policy, Record);
        await using var leader = _scene.Lead();

        await _scene.UntilAsync("acme-db", "Programmed False NameTaken");
        Assert.Null(Owner(Policy));
    }

    [Fact]
    public async Task PicoEndpoint_WithoutItsRecord_NamesTheRemedy_AndKeepsItsService()
    {
        Restore(Service, Endpoint);
        await using var leader = _scene.Lead();
        var status = await _scene.UntilAsync("acme-db", "Ready False NotConnected");
        Assert.Contains("restore the PicoCustomer, or delete this resource", $"{status}", StringComparison.Ordinal);

        Restore(Record);

        await Api.WaitAsync(api => $"{api.Get(Endpoint)!["status"]}".Contains("see the PicoCustomer acme", StringComparison.Ordinal), "it has its record");
        Assert.Equal((Uid(Record), _port), (Owner(Endpoint), _scene.TargetPort("acme-db")));
    }

    [Fact]
    public async Task PicoEndpoint_OfAWrongEntry_GetsItsOwner()
    {
        _backup[Record]["spec"]!["endpoints"]![0]!["protocol"] = "UDP";
        Restore(Endpoint, Record);
        await using var leader = _scene.Lead();

        await Api.WaitAsync(_ => Owner(Endpoint) == Uid(Record), "the record owns it");
        Assert.Equal("TCP", (string?)Api.Get(Endpoint)!["spec"]!["protocol"]);
    }

    [Fact]
    public async Task Copy_WhosePortAnotherEndpointHasNow_SelectsNoServer()
    {
        _scene.Put("globex-db");
        await using var leader = _scene.Lead();
        _backup[Service]["spec"]!["ports"]![0]!["targetPort"] = (int)(await _scene.UntilAsync("globex-db", Created))["targetPort"]!;

        Api.Put(Services + "a-copy", _backup[Service]);

        await Api.WaitAsync(_ => Selects(Services + "a-copy") == "false", "it leads nowhere");
        Assert.Equal("true", Selects(Services + "globex-db"));
    }

    [Fact]
    public async Task Policy_OfAnOlderVersionThatMayNotBeChanged_KeepsItsPortOpen()
    {
        _scene.Put("web", "service: {port: 80, from: [{podSelector: {}}]}");
        await using (_scene.Lead())
            await _scene.UntilAsync("web", Created);
        var older = Api.Get(Policies + "pico-remote-web")!;
        older["metadata"]!["labels"]!.AsObject().Remove("pico.dev/made-for");
        Api.Put(Policies + "pico-remote-web", older);
        Api.Intercept = static r => r.RequestUri!.AbsolutePath == Policies + "pico-remote-web" ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "No") : null;

        await using var leader = _scene.Lead();

        Assert.Equal(_scene.TargetPort("web"), (int?)(await _scene.UntilAsync("web", "Programmed False AdmissionRefused"))["targetPort"]);
    }

    /// <summary>An installation that fails during a restore is uninstalled, and tried again.</summary>
    [Fact]
    public async Task Cleanup_LeavesAServiceThatWaitsForItsRecord()
    {
        Restore(Service);
        using var cleanup = new ControllerCleanup(new() { Namespace = "pico" }, "", Api.Connect(PacedClock.Shared), PacedClock.Shared, NullLogger.Instance);

        await cleanup.RunAsync(TestContext.Current.CancellationToken);

        Assert.NotNull(Api.Get(Service));
    }

    private void Restore(params string[] paths)
    {
        foreach (var path in paths)
            Api.Put(path, _backup[path]);
    }

    private string? Uid(string path) => (string?)Api.Get(path)!["metadata"]!["uid"];

    private string? Owner(string path) => (string?)Api.Get(path)!["metadata"]!["ownerReferences"]?[0]!["uid"];

    private string? Selects(string path) => (string?)Api.Get(path)!["spec"]!["selector"]!["pico.dev/service-ports"];
}
