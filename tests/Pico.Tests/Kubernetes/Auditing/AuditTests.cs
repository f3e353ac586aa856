using System.Text.Json.Nodes;
using Pico.Kubernetes.Observing;
using Pico.Tests.Fixtures.Kubernetes;
using Pico.Tests.Kubernetes.Cache;

namespace Pico.Tests.Kubernetes.Auditing;

/// <summary>What the controller notices without being told.</summary>
public sealed class AuditTests
{
    private const string Asking = "metadata: {annotations: {pico.dev/inject: 'true'}}\nspec: {containers: [{name: app}]}";
    private const string Controller = "/apis/apps/v1/namespaces/pico/deployments/pico-controller";

    [Fact]
    public async Task Webhook_ThatIsNotCalled_IsAProblemUntilAPodGetsItsAgent()
    {
        using var api = new FakeApiServer();
        api.Put(Controller, "{}");
        api.Put("/api/v1/namespaces/shop/pods/missed", Manifests.Parse(Asking));
        await using var leader = new RunningLeader(api, new() { Deployment = "pico-controller" });

        Assert.Contains(":8443", await leader.EventAsync("pico-controller", "WebhookNotCalled"), StringComparison.Ordinal);
        Assert.Equal("pico.dev/WebhookNotCalled", (string?)api.Get(Controller)!["status"]!["conditions"]![0]!["type"]);
        Assert.Equal(ProblemKind.WebhookNotCalled, Assert.Single(leader.Metrics.Problems).Kind);

        api.Now += TimeSpan.FromMinutes(1);
        api.Put("/api/v1/namespaces/shop/pods/later", Manifests.Sidecar("web", isReady: true));
        await Eventually.TrueAsync(() => leader.Metrics.Problems.Count == 0);
    }

    [Fact]
    public async Task Pod_InANamespaceThatTheWebhookDoesNotSelect_IsNotMissed()
    {
        using var api = new FakeApiServer();
        ReleaseTests.Install(api, "pico", "matchExpressions: [{key: team, operator: In, values: [shop]}]");
        api.Put("/api/v1/namespaces/shop", "{}");
        api.Put("/api/v1/namespaces/shop/pods/web", Manifests.Parse(Asking));
        await using var leader = new RunningLeader(api, new() { Release = "pico" });

        Assert.Contains("injector.namespaceSelector", await leader.EventAsync("web", "InjectionSkipped"), StringComparison.Ordinal);
        Assert.Equal(0, leader.Metrics.MissedPods());
    }

    [Theory]
    [InlineData("injector.pico.dev", "NetworkPolicies", "cpu-limit")]
    [InlineData("validate.example.com", "cpu-limit", "NetworkPolicies")]
    public async Task Workload_RefusedOverAWebhook_IsToldToOpenThePortOnlyIfItIsPicos(string webhook, string advice, string wrongAdvice)
    {
        using var api = new FakeApiServer();
        api.Put("/apis/apps/v1/namespaces/shop/deployments/web", Manifests.Parse($$"""
            spec: {replicas: 1, template: {metadata: {annotations: {pico.dev/inject: 'true'} } } }
            status: {conditions: [{type: ReplicaFailure, status: 'True', message: 'failed calling webhook "{{webhook}}": context deadline exceeded'}]}
            """));
        await using var leader = new RunningLeader(api, new());

        var message = await leader.EventAsync("web", "AdmissionRefused");

        Assert.Contains(advice, message, StringComparison.Ordinal);
        Assert.DoesNotContain(wrongAdvice, message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Workload_WhosePodsTheInjectorDenies_IsToldToCorrectItsAnnotations()
    {
        using var api = new FakeApiServer();
        var denial = "admission webhook \"injector.pico.dev\" denied the request: InvalidAnnotation: pico.dev/access: there is no such setting";
        api.Put("/apis/apps/v1/namespaces/shop/deployments/web", Manifests.Parse($$"""
            spec: {replicas: 1, template: {metadata: {annotations: {pico.dev/inject: 'true', pico.dev/access: token} } } }
            status: {conditions: [{type: ReplicaFailure, status: 'True', message: '{{denial}}'}]}
            """));
        await using var leader = new RunningLeader(api, new());

        Assert.EndsWith($"annotations in the pod template. Error: {denial}", await leader.EventAsync("web", "AdmissionRefused"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Workloads_WithMisplacedAnnotationsOrRefusedPods_AreTold()
    {
        const string Spec = "spec: {replicas: 1, template: {metadata: {annotations: {pico.dev/inject: 'true'}}}}\n";
        const string Refused = "status: {conditions: [{type: ReplicaFailure, status: 'True', message: exceeded quota}]}";
        using var api = new FakeApiServer();
        api.Put("/apis/apps/v1/namespaces/shop/daemonsets/misplaced", Manifests.Parse("metadata: {annotations: {pico.dev/endpoints: web/80}}"));
        api.Put("/apis/apps/v1/namespaces/shop/deployments/web", Manifests.Parse(Spec + Refused));
        api.Put("/apis/apps/v1/namespaces/shop/deployments/without-agent", Manifests.Parse(Refused));
        api.Put("/apis/apps/v1/namespaces/shop/statefulsets/db", Manifests.Parse(Spec + "metadata: {uid: db}"));
        api.Put("/api/v1/namespaces/shop/events/db.1", Manifests.Parse("{reason: FailedCreate, message: invalid user, involvedObject: {kind: StatefulSet, uid: db}}"));
        await using var leader = new RunningLeader(api, new());

        Assert.EndsWith("spec.template.metadata.annotations: pico.dev/endpoints: \"web/80\"", await leader.EventAsync("misplaced", "MisplacedAnnotation"), StringComparison.Ordinal);
        Assert.EndsWith("exceeded quota", await leader.EventAsync("web", "AdmissionRefused"), StringComparison.Ordinal);
        Assert.EndsWith("invalid user", await leader.EventAsync("db", "AdmissionRefused"), StringComparison.Ordinal);
        await Eventually.TrueAsync(() => leader.Metrics.Problems.Count == 2);
    }

    [Theory]
    [InlineData("orders", "such as pico.dev/endpoints: \"$(NAMESPACE)-orders/PORT\".")]
    [InlineData("billing-web", "Use a different ID in pico.dev/endpoints.")]
    public async Task OneId_AnnotatedInTwoNamespacesWithoutARecord_IsToldToBoth_AndSoIsAClaimThatDisplacesOne(string id, string advice)
    {
        using var api = new FakeApiServer();
        api.Put(Controller, "{}");
        api.Put("/api/v1/namespaces/shop/pods/a", Annotated(id));
        api.Put("/api/v1/namespaces/billing/pods/b", Annotated(id));
        await using var leader = new RunningLeader(api, new() { Deployment = "pico-controller" });

        Assert.Equal(await leader.EventAsync("a", "EndpointShared"), await leader.EventAsync("b", "EndpointShared"));
        await Eventually.TrueAsync(() => leader.Metrics.Problems is [{ Kind: ProblemKind.EndpointShared }]);

        api.Put(RunningLeader.Orders, Manifests.ForPods(id, "web"));
        Assert.Contains(advice, await leader.EventAsync("b", "RegistrationRefused"), StringComparison.Ordinal);
        Assert.Matches($"{id} belongs to .* shop/orders, .* in billing get no", await leader.EventAsync("pico-controller", "EndpointTaken"));
        Assert.Equal(ProblemKind.EndpointTaken, Assert.Single(leader.Metrics.Problems).Kind);

        api.Remove("/api/v1/namespaces/billing/pods/b");
        await Eventually.TrueAsync(() => leader.Metrics.Problems.Count == 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ClaimedId_AnnotatedInAnotherNamespace_IsSharedIfTheServersAreElsewhere(bool hasLocalServers)
    {
        using var api = new FakeApiServer();
        api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "web"));
        api.Put("/api/v1/namespaces/shop/pods/a", Manifests.Sidecar("web", isReady: true));
        api.Put("/api/v1/namespaces/billing/pods/b", Annotated("orders"));
        await using var leader = new RunningLeader(api, new() { HasLocalServers = hasLocalServers, Agent = { Server = "wss://agents.example.com" } });

        Assert.Equal(await leader.EventAsync("orders", "EndpointShared"), await leader.EventAsync("b", "EndpointShared"));
        await Eventually.TrueAsync(() => leader.Metrics.Problems.Count > 0);
        Assert.Matches(@"billing, shop\. .*auth.issuers", Assert.Single(leader.Metrics.Problems).Text);
        Assert.DoesNotContain(api.Objects("/events/"), e => (string?)e["reason"] == "RegistrationRefused");
        await leader.ReadyAsync("True", "AgentsReady");
    }

    [Theory]
    [InlineData("pico")]
    [InlineData("shop")]
    public async Task CustomerAndRemoteEndpoint_InAClusterWithoutServers_AreToldWhereTheyBelong(string @namespace)
    {
        using var api = new FakeApiServer();
        var folder = $"/apis/pico.dev/v1alpha1/namespaces/{@namespace}/";
        api.Put(folder + "picocustomers/acme", Manifests.Parse("spec: {endpoints: [{name: web, port: 80}]}"));
        api.Put(folder + "picoendpoints/db", Manifests.Parse("spec: {endpointId: db, remote: {}, service: {port: 80}}"));
        await using var leader = new RunningLeader(api, new() { HasLocalServers = false, Remote = { ServerLabels = ["app=server"] } });

        Assert.Contains("in the server cluster", await leader.EventAsync("acme", "NoServers"), StringComparison.Ordinal);
        Assert.Contains("in the server cluster", await leader.EventAsync("db", "NoServers"), StringComparison.Ordinal);
        Assert.Equal(["NoServers", "NoServers"], api.Objects(folder).Select(item => (string?)item["status"]!["conditions"]![0]!["reason"]));
        Assert.Equal(0, api.Count("GET /api/v1/namespaces/pico/pods"));
    }

    [Theory]
    [InlineData("https", "HTTPS")]
    [InlineData("kubernetes.io/h2c", "H2C")]
    public async Task AppProtocol_OfAService_IsToldOnlyToAResourceThatSetsNoProtocol(string appProtocol, string protocol)
    {
        using var api = new FakeApiServer();
        var ports = $"[{{port: 80, appProtocol: http}}, {{port: 81, appProtocol: {appProtocol}}}]";
        api.Put("/api/v1/namespaces/shop/services/web", Manifests.Parse($"spec: {{ports: {ports}}}"));
        await using var leader = new RunningLeader(api, new() { Workers = 1 });

        await PutAsync("plain", 80, "HTTP", "");
        await PutAsync("matching", 81, protocol, "");
        await PutAsync("client-side", 81, "HTTP", """annotations: {kubectl.kubernetes.io/last-applied-configuration: '{"spec":{"protocol":"HTTP"}}'}""");
        await PutAsync("server-side", 81, "HTTP", "managedFields: [{operation: Apply, fieldsV1: {'f:spec': {'f:protocol': {}}}}]");
        await PutAsync("defaulted", 81, "HTTP", "annotations: {kubectl.kubernetes.io/last-applied-configuration: not JSON}");

        var message = await leader.EventAsync("defaulted", "AppProtocolIgnored");
        Assert.Contains("but spec.protocol is HTTP.", message, StringComparison.Ordinal); // also true if kubectl create has set it
        Assert.EndsWith($"set spec.protocol to {protocol}.", message, StringComparison.Ordinal);
        Assert.Single(api.Objects("/events/"), e => (string?)e["reason"] == "AppProtocolIgnored");

        async Task PutAsync(string name, int port, string given, string metadata)
        {
            var resource = $"metadata: {{{metadata}}}\nspec: {{endpointId: {name}, protocol: {given}, serviceRef: {{name: web, port: {port}}}}}";
            api.Put($"/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints/{name}", Manifests.Parse(resource));
            await leader.EventAsync(name, "Programmed");
        }
    }

    private static JsonObject Annotated(string id)
    {
        var pod = Manifests.Sidecar("web", isReady: true);
        pod["metadata"]!["annotations"] = Manifests.Parse($"pico.dev/endpoints: {id}/80");
        pod["spec"] = Manifests.Parse($"containers: [{{name: pico-agent, env: [{{name: PICO_ENDPOINTS, value: {id}/80}}]}}]");
        return pod;
    }
}
