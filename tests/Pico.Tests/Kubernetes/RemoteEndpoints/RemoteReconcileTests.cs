using System.Net;
using System.Text.Json.Nodes;
using k8s.Models;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Controller;
using Pico.Kubernetes.Resources;
using Pico.Tests.Fixtures.Kubernetes;
using static Pico.Tests.Fixtures.Kubernetes.RemoteScene;

namespace Pico.Tests.Kubernetes.RemoteEndpoints;

/// <summary>What a leading controller makes of remote endpoints.</summary>
public sealed class RemoteReconcileTests : IAsyncLifetime
{
    private const string Created = "Programmed True ServiceCreated";
    private const string Tenant = "/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/";
    private const string Restricted = "service: {port: 80, from: [{podSelector: {matchLabels: {app: reports}}}]}";

    private readonly RemoteScene _scene = new();

    private FakeApiServer Api => _scene.Api;

    public async ValueTask InitializeAsync() => await _scene.StartAsync();

    public ValueTask DisposeAsync() => _scene.DisposeAsync();

    [Fact]
    public async Task Service_FollowsTheSpec_AndKeepsItsPort()
    {
        _scene.Put("db");
        await using var leader = _scene.Lead();
        var status = await _scene.UntilAsync("db", Created);
        var port = (int)status["targetPort"]!;
        Assert.Equal("db.pico.svc:5432", (string?)status["address"]);
        AssertSpec(Services + "db", $"selector: {{app: pico, pico.dev/service-ports: 'true'}}\nports: [{{name: tcp, appProtocol: tcp, protocol: TCP, port: 5432, targetPort: {port}}}]");

        _scene.Put("db", "protocol: H2C, service: {port: 80}");
        await _scene.UntilAsync("db", Created);
        AssertSpec(Services + "db", $"selector: {{app: pico, pico.dev/service-ports: 'true'}}\nports: [{{name: http2, appProtocol: kubernetes.io/h2c, protocol: TCP, port: 80, targetPort: {port}}}]");

        Api.Remove(Services + "db");
        await Api.WaitAsync(_ => _scene.TargetPort("db") == port, "the Service is back");

        _scene.Put("db", "replicas: 2, service: {port: 80}");
        Assert.Null((await _scene.UntilAsync("db", "Accepted False Invalid"))["targetPort"]);
        Assert.Equal(port, _scene.TargetPort("db"));

        _scene.Put("db", "protocol: TCP");
        await _scene.UntilAsync("db", "Programmed True Reserved");
        await Api.WaitAsync(api => api.Get(Services + "db") is null, "the Service is gone");
        Assert.Empty(Api.Objects("/configmaps/"));
    }

    [Fact]
    public async Task Status_FollowsTheAgent()
    {
        _scene.Put("db");
        await using var leader = _scene.Lead();
        await _scene.UntilAsync("db", "Connected False NotConnected");

        _scene.Agents = [RemoteScene.AgentAtPort("one", new DateTimeOffset(2030, 1, 2, 3, 4, 5, TimeSpan.Zero))];
        var status = await _scene.UntilAsync("db", "Ready True AgentsReady");
        Assert.Equal("1/1 2030-01-02T03:04:05Z", $"{status["agents"]} {status["tokenExpires"]}");

        _scene.Agents = [];
        Assert.Null((await _scene.UntilAsync("db", "Ready False NotConnected"))["tokenExpires"]);
    }

    [Fact]
    public async Task NewLeader_KeepsEveryPort_AndRewritesNoService()
    {
        var names = Enumerable.Range(0, 20).Select(i => $"e{i}").ToList();
        names.ForEach(name => _scene.Put(name));
        await using (_scene.Lead())
            await Task.WhenAll(names.Select(name => _scene.UntilAsync(name, Created)));
        var ports = names.ConvertAll(_scene.TargetPort);
        var restored = Api.Get(RemoteScene.Endpoints + "e0")!;
        restored.Remove("status");
        Api.Put(RemoteScene.Endpoints + "e0", restored);
        _scene.Put("later");

        await using var leader = _scene.Lead();

        Assert.Equal(ports[0], (int?)(await _scene.UntilAsync("e0", Created))["targetPort"]);
        await _scene.UntilAsync("later", Created);
        Assert.Equal(ports, names.ConvertAll(_scene.TargetPort));
        Assert.Distinct(ports.Append(_scene.TargetPort("later")));
        Assert.Equal(0, Api.Count($"PATCH {Services}"));
    }

    [Fact]
    public async Task Service_EditedToAnothersPort_IsSetBack()
    {
        _scene.Put("a");
        _scene.Put("b");
        await using (_scene.Lead())
            await Task.WhenAll(_scene.UntilAsync("a", Created), _scene.UntilAsync("b", Created));
        var (a, b, edited) = (_scene.TargetPort("a"), _scene.TargetPort("b"), Api.Get(Services + "a")!);
        edited["spec"]!["ports"]![0]!["targetPort"] = b;
        edited["spec"]!["selector"]!["extra"] = "x";
        edited["spec"]!["type"] = "LoadBalancer";
        Api.Put(Services + "a", edited);

        await using var leader = _scene.Lead();

        await Api.WaitAsync(_ => _scene.TargetPort("a") == a, "the port is set back");
        Assert.Equal(b, _scene.TargetPort("b"));
        Assert.Null(Api.Get(Services + "a")!["spec"]!["selector"]!["extra"]);
        Assert.Equal("LoadBalancer", (string?)Api.Get(Services + "a")!["spec"]!["type"]);
    }

    [Fact]
    public async Task Service_WaitsForAForeignOneAndForServersWithoutItsLabelToGo()
    {
        Api.Put(Services + "db", Manifests.Parse("spec: {ports: [{port: 1, targetPort: 1}]}"));
        _scene.PutServer("old", "app: pico");
        _scene.Put("db");
        await using var leader = _scene.Lead();
        Assert.Null((await _scene.UntilAsync("db", "Programmed False NameTaken"))["targetPort"]);
        AssertSpec(Services + "db", "ports: [{port: 1, targetPort: 1}]");

        Api.Remove(Services + "db");
        await _scene.UntilAsync("db", "Programmed False WaitingForServers");
        Assert.Null(Api.Get(Services + "db"));

        Api.Remove("/api/v1/namespaces/pico/pods/old");
        await _scene.UntilAsync("db", Created);
    }

    [Fact]
    public async Task Port_ThatAnotherServiceOrPolicyNames_IsNotAssigned()
    {
        _scene.Range = "20000-20001";
        Api.Put(Services + "balancer", Manifests.Parse("spec: {ports: [{port: 1, targetPort: 20000}]}"));
        Api.Put(Policies + "left", Manifests.Parse("spec: {ingress: [{ports: [{port: 20001}]}]}"));
        _scene.Put("db");
        await using var leader = _scene.Lead();
        await _scene.UntilAsync("db", "Programmed False NoFreePort");

        _scene.Range = "20000-20002";

        Assert.Equal(20002, (int?)(await _scene.UntilAsync("db", Created))["targetPort"]);
    }

    [Fact]
    public async Task Service_FromABackup_IsAdoptedWithItsPort()
    {
        Api.Put(Services + "db", Manifests.Parse("metadata: {labels: {pico.dev/release: pico, pico.dev/endpoint-uid: old}}\nspec: {ports: [{port: 5432, targetPort: 20007}]}"));
        _scene.Put("db");
        await using var leader = _scene.Lead();

        Assert.Equal(20007, (int?)(await _scene.UntilAsync("db", Created))["targetPort"]);
        Assert.Equal("db", (string?)Api.Get(Services + "db")!["metadata"]!["ownerReferences"]![0]!["name"]);
    }

    [Fact]
    public async Task Service_FromABackupWithAPortThatAnotherHasNow_SelectsNoServerUntilItHasItsOwn()
    {
        _scene.Put("new");
        await using var leader = _scene.Lead();
        var port = (int)(await _scene.UntilAsync("new", Created))["targetPort"]!;

        Api.Put(Services + "old", Manifests.Parse($$"""
            metadata: {labels: {pico.dev/release: pico, pico.dev/endpoint-uid: old} }
            spec: {selector: {app: pico, pico.dev/service-ports: 'true'}, ports: [{port: 5432, targetPort: {{port}} }]}
            """));
        await Api.WaitAsync(_ => Selects("old") == "false", "it selects no server");

        _scene.Put("old");
        await _scene.UntilAsync("old", Created);
        Assert.NotEqual(port, _scene.TargetPort("old"));
        Assert.Equal(("true", "true", port), (Selects("old"), Selects("new"), _scene.TargetPort("new")));

        string? Selects(string name) => (string?)Api.Get(Services + name)!["spec"]!["selector"]!["pico.dev/service-ports"];
    }

    [Theory]
    [InlineData("{namespaceSelector: {matchLabels: {}}}", "{namespaceSelector: {}}")]
    [InlineData("{podSelector: {matchExpressions: []}}", "{podSelector: {}}")]
    [InlineData("{podSelector: {matchExpressions: [{key: a, operator: Exists, values: []}]}}", "{podSelector: {matchExpressions: [{key: a, operator: Exists}]}}")]
    [InlineData("{ipBlock: {cidr: 192.0.2.0/24, except: []}}", "{ipBlock: {cidr: 192.0.2.0/24}}")]
    public void Policy_StoredWithoutItsEmptyLists_NeedsNoPatch(string written, string stored)
    {
        var objects = new RemoteObjects(new(), "pico");
        var servers = new V1NetworkPolicy { Metadata = new() { Name = "pico-server", Uid = "servers" } };

        Assert.Null(RemoteObjects.Patch(Policy(stored), Policy(written)));
        Assert.NotNull(RemoteObjects.Patch(Policy("{}"), Policy(written)));

        V1NetworkPolicy Policy(string peer) => objects.Policy(Manifests.Resource($"remote: {{}}, service: {{port: 80, from: [{peer}]}}"), 20000, servers);
    }

    [Fact]
    public async Task Name_ThatNoServiceMayHave_IsACondition()
    {
        _scene.Put("1st");
        await using var leader = _scene.Lead();

        await _scene.UntilAsync("1st", "Programmed False InvalidName");
        Assert.Empty(Api.Objects(Services));
    }

    [Fact]
    public void Id_OfAnInvalidRemoteEndpoint_PassesOnlyToAnotherRemoteOne()
    {
        var index = new EndpointIndex("shop");
        index.Note(null, Manifests.Resource("serviceRef: {name: a, port: 80}, hostHeader: tenant", "a"));
        index.Note(null, Manifests.Resource("remote: {}, hostHeader: local", "b"));
        Assert.Equal("b", index.Owner("web")!.Key.Name);
        Assert.Null(index.Policy("web").Host);

        index.Note(null, Manifests.Resource("remote: {}", "c"));

        Assert.Equal("c", index.Owner("web")!.Key.Name);
    }

    [Fact]
    public async Task Tenant_GetsNeitherARemoteEndpointNorItsId()
    {
        Api.Put(Tenant + "older", Manifests.ForPods("db", "db"));
        Api.Put(Tenant + "remote", Manifests.Parse("spec: {endpointId: db, remote: {}, service: {port: 80}}"));
        Api.Put(Tenant + "served", Manifests.Parse("spec: {endpointId: x, remote: {}}\nstatus: {release: other}"));
        Api.Now = Api.Now.AddDays(1);
        _scene.Put("db");
        await using var leader = _scene.Lead();

        await _scene.UntilAsync("older", "Accepted False Conflict", Tenant);
        await _scene.UntilAsync("remote", "Accepted False WrongNamespace", Tenant);
        await _scene.UntilAsync("db", Created);
        Assert.Contains("only in Pico's own namespace (pico)", await leader.EventAsync("remote", "WrongNamespace"), StringComparison.Ordinal);
        Assert.Single(Api.Objects("/services/"));
        Assert.Equal(0, Api.Count($"PATCH {Tenant}served"));
    }

    [Fact]
    public async Task Policy_ExistsWhileTheServersHaveOne_AndThePortIsClosedWithoutIt()
    {
        Api.Put(Policies + "pico-server", "{}");
        _scene.Put("web", Restricted);
        await using var leader = _scene.Lead();
        await _scene.UntilAsync("web", Created);
        AssertSpec(Policies + "pico-remote-web", $$"""
            podSelector: {matchLabels: {app: pico, pico.dev/service-ports: 'true'} }
            policyTypes: [Ingress]
            ingress: [{ports: [{protocol: TCP, port: {{_scene.TargetPort("web")}} }], from: [{podSelector: {matchLabels: {app: reports} } }]}]
            """);
        Assert.Equal("pico-server", (string?)Api.Get(Policies + "pico-remote-web")!["metadata"]!["ownerReferences"]![0]!["name"]);

        Api.Remove(Policies + "pico-server");
        Assert.Null((await _scene.UntilAsync("web", "Programmed False NetworkPoliciesOff"))["targetPort"]);
        await Api.WaitAsync(api => api.Objects(Policies).Length == 0, "the policy is gone");

        Api.Put(Policies + "pico-server", "{}");
        await _scene.UntilAsync("web", Created);
        Api.Remove(RemoteScene.Endpoints + "web");
        await Api.WaitAsync(api => api.Objects(Policies).Length == 1 && api.Objects(Services).Length == 0, "both are gone with the resource");
    }

    [Theory]
    [InlineData("GET")]
    [InlineData("POST")]
    public async Task Policies_ThatAreForbidden_OpenNoPort_AndHoldUpNoOtherEndpoint(string method)
    {
        Api.Intercept = r => r.Method.Method == method && r.RequestUri!.AbsolutePath + "/" == Policies ? FakeApiServer.Fail(HttpStatusCode.Forbidden, "Forbidden") : null;
        Api.Put(Policies + "pico-server", "{}");
        Api.Put(Tenant + "orders", Manifests.ForPods("orders", "orders"));
        _scene.Put("web", Restricted);
        await using var leader = _scene.Lead();

        Assert.Null((await _scene.UntilAsync("web", "Programmed False AdmissionRefused"))["targetPort"]);
        await _scene.UntilAsync("orders", "Programmed True Written", Tenant);
        Assert.Empty(Api.Objects(Services));
    }

    [Fact]
    public async Task Cleanup_RemovesServiceAndPolicy_ButNoCopy()
    {
        Api.Put(Policies + "pico-server", "{}");
        _scene.Put("db");
        await using (_scene.Lead())
            await _scene.UntilAsync("db", Created);
        Api.Put(Services + "copy", Api.Get(Services + "db")!);
        using var cleanup = new ControllerCleanup(new() { Namespace = "pico" }, "", Api.Connect(PacedClock.Shared), PacedClock.Shared, NullLogger.Instance);

        Assert.Equal(2, await cleanup.RunAsync(TestContext.Current.CancellationToken));

        Assert.NotNull(Api.Get(Services + "copy"));
        Assert.Null((await _scene.UntilAsync("db", "Ready False Uninstalled"))["release"]);
    }

    [Theory]
    [InlineData("remote: {}, port: 80", "spec.port cannot be used with spec.remote")]
    [InlineData("remote: {}, hostHeader: local", "cannot be 'local'")]
    [InlineData("remote: {}, service: {}", "spec.service.port is missing")]
    [InlineData("remote: {}, service: {port: 80, from: []}", "spec.service.from is empty")]
    [InlineData("serviceRef: {name: a, port: 80}, service: {port: 80}", "spec.service requires spec.remote")]
    public void Spec_ThatIsWrong_SaysWhatToChange(string fields, string advice) =>
        Assert.Contains(advice, Assert.Single(PicoEndpointRules.Problems(Manifests.Resource(fields).Spec)), StringComparison.Ordinal);

    private void AssertSpec(string path, string yaml)
    {
        var spec = Api.Get(path)!["spec"]!;
        Assert.True(JsonNode.DeepEquals(Manifests.Parse(yaml), spec), spec.ToJsonString());
    }
}
