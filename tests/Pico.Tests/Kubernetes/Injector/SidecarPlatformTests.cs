using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Pico.Cli.Verbs;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Cache;
using Pico.Kubernetes.Endpoints.ServiceAgents;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Resources;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Injector;

/// <summary>What both sidecars do about their platform: its proxy, its rules, its other webhooks and its kubelet.</summary>
public sealed class SidecarPlatformTests
{
    private const string Both = "pico.dev/forward: 5432=acme-db, pico.dev/endpoints: web/8080";
    private const string App = "containers: [{name: app}]";
    private const string Meshed = "containers: [{name: app}, {name: istio-proxy}]";
    private const string Own = "ws://pico-upstream.pico.svc.cluster.local:8001";
    private const long Hour = 3600;

    private readonly AgentTemplate _template = new() { ClientAudience = "pico-clients.pico.pico" };

    [Theory]
    [InlineData(Own, "", "none")]
    [InlineData(Own, ", pico.dev/http-proxy: 'http://proxy.corp:3128'", "http://proxy.corp:3128")]
    [InlineData(Own, ", pico.dev/server: 'wss://agents.example.com'", null)]
    [InlineData(Own, $", pico.dev/server: '{Own},wss://agents.example.com'", null)]
    [InlineData("wss://agents.eu.svc.example.com", "", null)]
    public void Sidecar_TakesNoInheritedProxy_ForAServiceOfARelease(string server, string annotations, string? ofAgent)
    {
        _template.Server = server;

        Assert.Equal(["none", ofAgent], Inject(Both + annotations, App).Spec.InitContainers.Select(Proxy));
    }

    [Theory]
    [InlineData(null, "none")]
    [InlineData("wss://agents.example.com", null)]
    public void AgentOfAService_TakesNoInheritedProxy_ForItsOwnRelease(string? server, string? proxy) =>
        Assert.Equal(proxy, Proxy(AgentsOfAService(server).Spec.Template.Spec.Containers[0]));

    [Fact]
    public void AgentsOfAService_HaveNoMisplacedAnnotation() => Assert.Null(Workload.Of(AgentsOfAService(server: null)));

    [Theory]
    [InlineData("", App, "RuntimeDefault")]
    [InlineData(", openshift.io/scc: anyuid", App, null)]
    [InlineData(", openshift.io/scc: anyuid, pico.dev/run-as-user: '2000'", App, null)]
    [InlineData(", openshift.io/scc: restricted-v2", "securityContext: {seccompProfile: {type: RuntimeDefault}}, " + App, null)]
    [InlineData(", openshift.io/scc: privileged", "containers: [{name: app, securityContext: {seccompProfile: {type: RuntimeDefault}}}]", "RuntimeDefault")]
    public void Sidecars_OnOpenShift_NameASeccompProfileOnlyIfTheApplicationDoes(string annotations, string spec, string? profile) =>
        Assert.Equal([profile, profile], Inject(Both + annotations, spec).Spec.InitContainers.Select(c => c.SecurityContext.SeccompProfile?.Type));

    [Theory]
    [InlineData(Both, false)]
    [InlineData(Both, true)]
    [InlineData("pico.dev/forward: 5432=acme-db", false)]
    [InlineData("pico.dev/endpoints: web/8080", false)]
    public void Sidecars_WhoseRestartPolicyAnOlderWebhookHasDropped_GetItBack(string annotations, bool addsMesh)
    {
        var pod = Inject(annotations, "initContainers: [{name: migrate}], " + App);
        foreach (var container in pod.Spec.InitContainers)
            container.RestartPolicy = null;
        if (addsMesh)
            pod.Spec.Containers.Add(new() { Name = "istio-proxy" });

        var mended = Inject(JsonNode.Parse(KubernetesJson.Serialize(pod))!.AsObject());

        Assert.Equal(pod.Spec.InitContainers.Select(c => c.Name == "migrate" ? null : "Always"), mended.Spec.InitContainers.Select(c => c.RestartPolicy));
    }

    [Fact]
    public void InitContainer_OfTheUsersOwn_WithASidecarsName_StaysAsItIs() =>
        Assert.Null(Assert.Single(Inject(Both, "initContainers: [{name: pico-forward}], containers: [{name: pico-agent}]").Spec.InitContainers).RestartPolicy);

    [Theory]
    [InlineData(30)]
    [InlineData(25 * 60)]
    [InlineData(4 * Hour)]
    [InlineData(12 * Hour)]
    [InlineData(72 * Hour)]
    public void Token_JustBeforeItsRenewal_OutlastsThePodsGracePeriod(long grace)
    {
        var pod = Inject($"{Both}, pico.dev/hold-stop: 'false'", $"terminationGracePeriodSeconds: {grace}, {App}");

        foreach (var lifetime in (long[])[TokenSeconds(pod, "pico-forward-token"), TokenSeconds(pod, "pico-token")])
        {
            var renewedAt = Math.Min(lifetime * 4 / 5, 24 * Hour);
            Assert.InRange(lifetime - renewedAt, grace + 60, Math.Max(grace + 120, Hour / 5));
        }
    }

    [Theory]
    [InlineData(15, 600)]
    [InlineData(long.MaxValue, (8 * 24 * Hour) + 90)]
    public void Token_IsNoLongerThanItsSidecarNeeds(long grace, long seconds)
    {
        _template.TokenLifetime = TimeSpan.FromMinutes(10);

        var pod = Inject(Both, $"terminationGracePeriodSeconds: {grace}, {App}");

        Assert.Equal((seconds, seconds), (TokenSeconds(pod, "pico-forward-token"), TokenSeconds(pod, "pico-token")));
    }

    [Theory]
    [InlineData(App, "pico-forward", 0.75)]
    [InlineData(App, "pico-agent", 0)]
    [InlineData(Meshed, "pico-agent", 4.5)]
    public void IdleSidecar_MakesTheRuntimeStartFewProcesses(string spec, string name, double mostInAMinute)
    {
        var sidecar = Inject(Both, spec).Spec.InitContainers.Single(c => c.Name == name);

        V1Probe?[] probes = [sidecar.LivenessProbe, sidecar.ReadinessProbe];
        Assert.InRange(probes.Where(probe => probe?.Exec is not null).Sum(probe => 60.0 / probe!.PeriodSeconds!.Value), 0, mostInAMinute);
        Assert.InRange(sidecar.LivenessProbe.FailureThreshold!.Value, 3, 4);
    }

    private static string? Proxy(V1Container container) => container.Env.SingleOrDefault(e => e.Name == "PICO_HTTP_PROXY")?.Value;

    private static long TokenSeconds(V1Pod pod, string volume) =>
        pod.Spec.Volumes.Single(v => v.Name == volume).Projected.Sources[0].ServiceAccountToken.ExpirationSeconds!.Value;

    private V1Deployment AgentsOfAService(string? server)
    {
        var endpoint = new PicoEndpoint
        {
            Metadata = new() { Name = "web", NamespaceProperty = "shop", Uid = "1" },
            Spec = new() { EndpointId = "web", ServiceRef = new() { Name = "web" }, Server = server },
        };
        return Gateway.Deployment(endpoint, 80, _template);
    }

    private V1Pod Inject(string annotations, string spec) => Inject(Manifests.Parse($"metadata: {{annotations: {{ {annotations} }} }}\nspec: {{ {spec} }}"));

    private V1Pod Inject(JsonObject pod)
    {
        var injector = new PodInjector(_template, new InjectionPolicy([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef");
        var patch = injector.Inject(pod, "shop").Patch;
        return KubernetesJson.Deserialize<V1Pod>((patch is null ? pod : Rfc6902.Apply(pod, patch)).ToJsonString());
    }
}
