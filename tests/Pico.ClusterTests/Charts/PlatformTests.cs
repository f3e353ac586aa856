using System.Text.Json.Nodes;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Charts;

/// <summary>The rules of single platforms and deployment tools. The other chart tests run over the platforms' values too.</summary>
public sealed class PlatformTests
{
    private const string Today = "1.34.0";
    private const string FixedId = "runAsUser|runAsGroup|fsGroup";

    [Fact]
    public async Task OpenShift_GetsNoFixedId()
    {
        var rendering = await Helm.RenderAsync("openshift", Today);

        Assert.Equal(5, rendering.Pods().Count());
        Assert.All(rendering.Pods(), pod => Assert.DoesNotMatch(FixedId, pod.Spec.ToJsonString()));
        Assert.Contains("--agent.run-as-user=0", ControllerArguments(rendering));
    }

    [Theory]
    [InlineData("rancher")]
    [InlineData("gke-autopilot")]
    public async Task Quota_FindsRequestsAndLimits_OnEveryContainer(string platform)
    {
        var rendering = await Helm.RenderAsync(platform, Today);

        foreach (var resources in rendering.Pods().SelectMany(p => p.Containers).Select(c => c["resources"]!))
            Assert.All((string[])["requests", "limits"], kind => Assert.Equal(["cpu", "memory"], resources[kind]!.AsObject().Select(r => r.Key).Order()));
        Assert.Equal("250m", ControllerArguments(rendering).SkipWhile(a => a != "--agent.cpu-limit").ElementAt(1));
    }

    [Theory]
    [InlineData("gke-private")]
    [InlineData("gke-autopilot")]
    public async Task Gke_CallsTheWebhookAtAPortThatItsFirewallAllows(string platform) =>
        Assert.Contains(("webhook", 10250, "TCP"), Controller(await Helm.RenderAsync(platform, Today)).Ports);

    [Fact]
    public async Task Aks_FindsItsAnnotation_OnTheWebhookAlone() => Assert.Equal(
        "MutatingWebhookConfiguration",
        Assert.Single((await Helm.RenderAsync("aks", Today)).Objects, o => (string?)o.Json["metadata"]!["annotations"]?["admissions.enforcer/disabled"] == "true").Kind);

    [Fact]
    public async Task HostNetwork_IsForTheControllerAlone_WhichStillRolls()
    {
        var pod = Assert.Single((await RenderAsync("controller: {hostNetwork: true}")).Pods(), p => (bool?)p.Spec["hostNetwork"] == true);

        Assert.Equal(("pico-controller", "ClusterFirstWithHostNet"), (pod.Owner.Name, (string?)pod.Spec["dnsPolicy"]));
        Assert.Equal(1, (int)pod.Owner.Spec["strategy"]!["rollingUpdate"]!["maxUnavailable"]!);
    }

    [Fact]
    public async Task Rendering_WithoutACluster_HasNoHook_AndLetsTheControllerMakeTheGossipKey()
    {
        var rendering = await RenderAsync("{}");

        Assert.All(rendering.Objects, o => Assert.Empty(o.Hook));
        Assert.Contains("--gossip-key.secret-name=pico-gossip", ControllerArguments(rendering));
    }

    [Fact]
    public async Task Switches_ThatAreOff_LeaveTheirFieldsAndPermissionsOut()
    {
        var rendering = await RenderAsync("""
            gateway: {timeouts: false, proxy: {enabled: true, parentRefs: [{name: public}]}}
            controller: {serviceRefs: false}
            server: {autoscaling: {enabled: true, omitReplicas: true}}
            """);

        Assert.Null(rendering.Get("HTTPRoute", "pico-proxy").Spec["rules"]![0]!["timeouts"]);
        Assert.Null(rendering.Get("Deployment", "pico-server").Spec["replicas"]);
        var creating = rendering.Get("ClusterRole", "pico-controller").Json["rules"]!.AsArray().Where(r => Texts(r!["verbs"]).Contains("create"));
        Assert.Equal(["configmaps", "events"], creating.SelectMany(r => Texts(r!["resources"])).Order());
    }

    [Fact]
    public async Task AdminServerName_IsWhatPrometheusAndTheTestExpect()
    {
        var rendering = await RenderAsync("{hooks: always, server: {tls: {adminSecret: tls, adminServerName: a.example.com}}, monitoring: {podMonitor: {enabled: true}}}");

        Assert.Equal("a.example.com", (string?)rendering.Get("PodMonitor", "pico-server").Spec["podMetricsEndpoints"]![0]!["tlsConfig"]!["serverName"]);
        Assert.Contains("--server-tls.server-name=a.example.com", Texts(rendering.Get("Pod", "pico-test-status").Spec["containers"]![0]!["args"]));
    }

    /// <summary>With <c>--reuse-values</c>, an upgrade from the first release has none of the values that came later.</summary>
    [Fact]
    public async Task ValuesOfTheFirstRelease_GiveTheDefaults()
    {
        var reused = await RenderAsync("""
            {enabled: null, hooks: null, podSecurityContext: null, securityContext: null, images: {copyAgentPullSecrets: null},
             controller: {serviceRefs: null, checkAgents: null, hostNetwork: null}, injector: {annotations: null, sidecarMode: null}}
            """);

        Assert.Equal((await RenderAsync("{}")).Objects.Select(o => o.Json.ToJsonString()), reused.Objects.Select(o => o.Json.ToJsonString()));
    }

    [Fact]
    public async Task UmbrellaChart_PassesItsConditionGlobalsAndNulls()
    {
        using var folder = new TempFolder();
        folder.Write("Chart.yaml", "{apiVersion: v2, name: all, version: 1.0.0, dependencies: [{name: pico, version: '*', condition: pico.enabled}]}");
        folder.Write("values.yaml", """
            global: {team: edge}
            pico:
              enabled: true
              podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
              securityContext: {runAsUser: null, runAsGroup: null}
            """);
        Directory.CreateDirectory(folder.File("charts"));
        Directory.CreateSymbolicLink(folder.File("charts/pico"), Helm.Chart);

        var rendering = Rendering.Parse((await Helm.RunAsync("template", Helm.Release, folder.Path)).Succeeded().Text);

        Assert.DoesNotMatch(FixedId, Controller(rendering).Spec.ToJsonString());
    }

    private static async Task<Rendering> RenderAsync(string values) => Rendering.Parse((await Helm.TryAsync(values)).Succeeded().Text);

    private static PodTemplate Controller(Rendering rendering) => rendering.Pods().Single(p => p.Owner.Name == "pico-controller");

    private static IEnumerable<string> ControllerArguments(Rendering rendering) => Texts(Controller(rendering).Containers.Single()["args"]);

    private static IEnumerable<string> Texts(JsonNode? list) => list!.AsArray().Select(i => (string)i!);
}
