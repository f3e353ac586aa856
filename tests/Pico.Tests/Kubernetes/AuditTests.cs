using Pico.Kubernetes.Auditing;

namespace Pico.Tests.Kubernetes;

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

    [Theory]
    [InlineData("team", "injector.namespaceSelector")]
    [InlineData("kubernetes.io/metadata.name", "kubectl label namespace shop kubernetes.io/metadata.name=shop")]
    public async Task Pod_InANamespaceThatTheWebhookDoesNotSelect_IsNotMissed(string label, string advice)
    {
        using var api = new FakeApiServer();
        ReleaseTests.Install(api, "pico", $"matchExpressions: [{{key: {label}, operator: In, values: [shop]}}]");
        api.Put("/api/v1/namespaces/shop", "{}");
        api.Put("/api/v1/namespaces/shop/pods/web", Manifests.Parse(Asking));
        await using var leader = new RunningLeader(api, new() { Release = "pico" });

        Assert.Contains(advice, await leader.EventAsync("web", "InjectionSkipped"), StringComparison.Ordinal);
        Assert.Equal(0, leader.Metrics.MissedPods());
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

    [Fact]
    public async Task OneId_AnnotatedInTwoNamespaces_IsToldToBoth_UntilOneClaimsIt()
    {
        using var api = new FakeApiServer();
        var pod = Manifests.Sidecar("web", isReady: true);
        pod["metadata"]!["annotations"] = Manifests.Parse("pico.dev/endpoints: orders/80");
        pod["spec"] = Manifests.Parse("containers: [{name: pico-agent, env: [{name: PICO_ENDPOINTS, value: orders/80}]}]");
        api.Put("/api/v1/namespaces/shop/pods/a", pod);
        api.Put("/api/v1/namespaces/billing/pods/b", pod);
        await using var leader = new RunningLeader(api, new());

        Assert.Equal(await leader.EventAsync("a", "EndpointShared"), await leader.EventAsync("b", "EndpointShared"));
        await Eventually.TrueAsync(() => leader.Metrics.Problems is [{ Kind: ProblemKind.EndpointShared }]);

        api.Put(RunningLeader.Orders, Manifests.ForPods("orders", "web"));
        await Eventually.TrueAsync(() => leader.Metrics.Problems.Count == 0);
        api.Put("/api/v1/namespaces/billing/pods/c", pod);
        Assert.Contains("pico.dev/endpoints: \"billing-orders/PORT\"", await leader.EventAsync("c", "RegistrationRefused"), StringComparison.Ordinal);
    }
}
