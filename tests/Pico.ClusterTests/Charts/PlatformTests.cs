using System.Text.Json.Nodes;

namespace Pico.ClusterTests.Charts;

/// <summary>The rules of single platforms and deployment tools. The other chart tests run over the platforms' values too.</summary>
public sealed class PlatformTests
{
    private const string Today = "1.34.0";
    private const string FixedId = "runAsUser|runAsGroup|fsGroup";
    private const string Nulls = "podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}, securityContext: {runAsUser: null, runAsGroup: null}";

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

    [Theory]
    [InlineData(ValueSets.Default, null)]
    [InlineData(ValueSets.Everything, "PreferDualStack")]
    public async Task IpFamilyPolicy_IsThatOfTheChartsServicesAndOfTheControllers_ButNotOfThoseThatAreScraped(string values, string? policy)
    {
        var rendering = await Helm.RenderAsync(values, Today);

        Assert.All(rendering.Of("Service"), service =>
            Assert.Equal(service.Name is "pico-metrics" or "pico-controller" ? null : policy, (string?)service.Spec["ipFamilyPolicy"]));
        Assert.Equal(policy, rendering.Option("pico-controller", "remote.ip-family-policy"));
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
            gateway: {timeouts: false, proxy: {enabled: true, parentRefs: [{name: public}], hostnames: [a.localhost]}}
            auth: {clients: {keysSecret: keys, jwksEntry: jwks.json}}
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

    [Theory]
    [InlineData("{}", "PEM")]
    [InlineData("tests: {ca: configmap/mine}", null)]
    [InlineData("injector: {agent: {server: 'wss://other.example.com'}}", null)]
    public async Task AgentsCertificates_FromSetFile_AreTrustedByTheTest_UnlessTheyAreForOtherServers(string values, string? trusted)
    {
        var rendering = await Helm.RenderWithAsync(values, "--set=server.tls.upstreamSecret=tls,injector.agent.config.server-tls.ca=PEM");

        var test = rendering.Get("Pod", "pico-test-request");
        Assert.Equal(trusted, (string?)test.Json["metadata"]!["annotations"]!["ca.crt"]);
        Assert.Equal(trusted is not null, test.Spec["volumes"]!.AsArray()[^1]!["downwardAPI"] is not null);
    }

    [Fact]
    public async Task ClusterWithOnlyIPv6_GetsNoAddressOrFamilyThatExcludesIt()
    {
        var rendering = await Helm.RenderWithAsync("networkPolicy: {enabled: true, egress: {enabled: true}}");

        var texts = rendering.Objects.Where(o => o.Kind != "CustomResourceDefinition").Select(o => o.Json.ToJsonString());
        Assert.All(texts, text => Assert.DoesNotMatch(@"\d+\.\d+\.\d+\.\d+(?!/0,::/0)|IPv4|ipFamil", text));
    }

    /// <summary>Helm 4 drops the nulls in an umbrella chart's values, so only Helm 3 can remove the IDs that way.</summary>
    [Theory]
    [InlineData(4, "fixedIds: false")]
    [InlineData(3, "fixedIds: false")]
    [InlineData(3, Nulls)]
    public async Task UmbrellaChart_PassesItsConditionGlobalsAndNoFixedIds(int helm, string values)
    {
        using var folder = new TempFolder();
        folder.Write("Chart.yaml", "{apiVersion: v2, name: all, version: 1.0.0, dependencies: [{name: pico, version: '*', condition: pico.enabled}]}");
        folder.Write("values.yaml", $"global: {{team: edge}}\npico: {{enabled: true, {values} }}");
        Directory.CreateDirectory(folder.File("charts"));
        Directory.CreateSymbolicLink(folder.File("charts/pico"), Helm.Chart);

        string[] template = ["template", Helm.Release, folder.Path];
        var rendering = Rendering.Parse((await (helm == 3 ? Helm.RunOlderAsync(template) : Helm.RunAsync(template))).Succeeded().Text);

        Assert.DoesNotMatch(FixedId, Controller(rendering).Spec.ToJsonString());
    }

    [Fact]
    public async Task Nulls_InTheValuesOfTheReleaseItself_RemoveTheIds() =>
        Assert.All((await RenderAsync($"{{ {Nulls} }}")).Pods(), pod => Assert.DoesNotMatch(FixedId, pod.Spec.ToJsonString()));

    [Theory]
    [InlineData(ValueSets.Default)]
    [InlineData(ValueSets.Everything)]
    public async Task Helm3_RendersWhatHelm4Renders(string values)
    {
        var text = (await Helm.RunOlderAsync(
            "template", Helm.Release, Helm.Chart, "--namespace", Helm.Namespace, "--kube-version", Today, "--set", "hooks=always",
            "--values", ValueSets.File(values)))
            .Succeeded().Text;

        Assert.Equal(Objects(await Helm.RenderAsync(values, Today)), Objects(Rendering.Parse(text)));

        static IEnumerable<string> Objects(Rendering rendering) => rendering.Objects.Select(o => o.Json.ToJsonString()).Order(StringComparer.Ordinal);
    }

    [Theory]
    [InlineData("gke-private")]
    [InlineData("gke-autopilot")]
    public async Task Gke_ChecksReadinessAtTheAdminPort_AndCutsNoStreamOrKeptConnection(string platform)
    {
        const string Ways = """
            auth: {clients: {keysSecret: keys, jwksEntry: jwks.json}}
            ingress: {proxy: {enabled: true, hosts: [a.localhost]}}
            gateway: {upstream: {enabled: true, parentRefs: [{name: public}]}}
            """;

        var rendering = Rendering.Parse((await Helm.TryAsync(Ways, "--values", ValueSets.File(platform))).Succeeded().Text);

        var backend = rendering.Get("BackendConfig", "pico-proxy").Spec;
        var check = rendering.Get("HealthCheckPolicy", "pico-upstream").Spec["default"]!["config"]!["httpHealthCheck"]!;
        Assert.All([backend["healthCheck"]!, check], c => Assert.Equal("8003 /ready", $"{c["port"]} {c["requestPath"]}"));
        Assert.All([backend, rendering.Get("GCPBackendPolicy", "pico-upstream").Spec["default"]!], b => Assert.Equal(86400, (int)b["timeoutSec"]!));
        Assert.Equal("""{"default":"pico-proxy"}""", (string?)rendering.Get("Service", "pico-proxy").Json["metadata"]!["annotations"]!["cloud.google.com/backend-config"]);
        Assert.Null(rendering.Get("HTTPRoute", "pico-upstream").Spec["rules"]![0]!["timeouts"]);
        Assert.Contains("keep-alive-timeout: 620s", $"{rendering.Get("ConfigMap", "pico-server").Json["data"]!["server.yaml"]}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Eks_RollsSlowly_AndChecksReadinessAtTheAdminPort()
    {
        var rendering = Rendering.Parse(
            (await Helm.TryAsync("ingress: {upstream: {enabled: true, hosts: [a.example.com]}}", "--values", ValueSets.File("eks"))).Succeeded().Text);

        Assert.Equal(60, (int?)rendering.Get("Deployment", "pico-server").Spec["minReadySeconds"]);
        Assert.All(
            [rendering.Get("Service", "pico-proxy"), rendering.Get("Ingress", "pico-upstream")],
            o => Assert.Matches("healthcheck-path\":\"/ready\".*healthcheck-port\":\"8003\"", o.Json["metadata"]!["annotations"]!.ToJsonString()));
    }

    /// <summary>The scheduler leaves a node out of all soft spreading if it lacks one of the constraints' labels.</summary>
    [Theory]
    [InlineData("{}", 1)]
    [InlineData("{podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: {topologyKey: rack}}]}}", 2)]
    public async Task Servers_AreSpreadOverMachinesByAConstraint_AndOverZonesByAnAntiAffinity(string affinity, int terms)
    {
        var pod = (await RenderAsync($"server: {{affinity: {affinity} }}")).Pods().Single(p => p.Owner.Name == "pico-server");

        Assert.Equal("kubernetes.io/hostname", (string?)Assert.Single(pod.Spec["topologySpreadConstraints"]!.AsArray())!["topologyKey"]);
        var preferred = pod.Spec["affinity"]!["podAntiAffinity"]!["preferredDuringSchedulingIgnoredDuringExecution"]!.AsArray();
        Assert.Equal((terms, "topology.kubernetes.io/zone"), (preferred.Count, (string?)preferred[^1]!["podAffinityTerm"]!["topologyKey"]));
        Assert.True(KubeObject.Selects(SelectorTests.Labels(preferred[^1]!["podAffinityTerm"]!["labelSelector"]), pod.Labels));
    }

    private static async Task<Rendering> RenderAsync(string values) => Rendering.Parse((await Helm.TryAsync(values)).Succeeded().Text);

    private static PodTemplate Controller(Rendering rendering) => rendering.Pods().Single(p => p.Owner.Name == "pico-controller");

    private static IEnumerable<string> ControllerArguments(Rendering rendering) => Texts(Controller(rendering).Containers.Single()["args"]);

    private static IEnumerable<string> Texts(JsonNode? list) => list!.AsArray().Select(i => (string)i!);
}
