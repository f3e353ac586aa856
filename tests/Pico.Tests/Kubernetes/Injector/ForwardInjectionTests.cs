using System.Text.Json.Nodes;
using k8s;
using k8s.Models;
using Pico.Cli.Verbs;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Injector;

/// <summary>The sidecar of <c>pico.dev/forward</c>.</summary>
public sealed class ForwardInjectionTests
{
    private const string Forwards = "pico.dev/forward: 5432=acme-db";
    private const string Both = Forwards + ", pico.dev/endpoints: web/8080";
    private const string App = "containers: [{name: app}]";

    private readonly AgentTemplate _template = new() { ClientAudience = "pico-clients.pico.pico" };

    [Fact]
    public void Pod_WithTheAnnotation_GetsARestrictedSidecarBeforeItsInitContainers_AndNoAgent()
    {
        var (pod, result) = Inject("pico.dev/forward: '5432=acme-db, 8443=acme-net/wiki.corp:443'", "initContainers: [{name: migrate}], " + App);

        Assert.Equal((InjectionOutcome.Injected, 0), (result.Outcome, result.Problems.Count));
        Assert.Equal(["pico-forward", "migrate"], pod.Spec.InitContainers.Select(c => c.Name));
        var sidecar = pod.Spec.InitContainers[0];
        Assert.Equal(["forward", "5432=acme-db", "8443=acme-net/wiki.corp:443"], sidecar.Args);
        Assert.Equal(("Always", "127.0.0.1:8004"), (sidecar.RestartPolicy, Variable(sidecar, "PICO_PROBE_ADDR")));
        Assert.Equal(["pico-agent", "probe", "--ready", "--bind-addr", "127.0.0.1:8004"], sidecar.StartupProbe.Exec.Command);
        Assert.True(sidecar is { Ports: null, ReadinessProbe: null, SecurityContext: { RunAsNonRoot: true, AllowPrivilegeEscalation: false } });
        Assert.Equal("pico-clients.pico.pico", Assert.Single(pod.Spec.Volumes).Projected.Sources[0].ServiceAccountToken.Audience);
        Assert.Contains(sidecar.VolumeMounts, mount => mount.MountPath == "/var/run/secrets/kubernetes.io/serviceaccount");
        Assert.Equal([new("pico.dev/forwarder", "sidecar")], pod.Metadata.Labels);
        Assert.True(pod.Spec.Containers[0] is { Lifecycle: null, VolumeMounts: null });
    }

    [Fact]
    public void Sidecar_WhateverTheAgentIsGiven_ShowsItsTokenToTheOwnReleaseOnly()
    {
        (_template.ProxyUrl, _template.ProxyCa, _template.ProxyName) = ("wss://pico-proxy.pico.svc:8000", "configmap/pico-ca", "pico.example.com");
        const string Elsewhere = "pico.dev/server: 'wss://other.example', pico.dev/server-ca: secret/other, pico.dev/token-secret: other, "
            + "pico.dev/server-tls.insecure: 'true', pico.dev/log.level: debug, pico.dev/image: 'pico-agent:0.15.0'";

        var (pod, _) = Inject($"{Both}, {Elsewhere}", App);

        Assert.Equal(
            [
                "PICO_HTTP_PROXY=none", "PICO_LOG_LEVEL=debug", "PICO_PROBE_ADDR=127.0.0.1:8005", "PICO_SERVER=wss://pico-proxy.pico.svc:8000",
                "PICO_SERVER_TLS_CA_FILE=/etc/pico/configmap/pico-ca/ca.crt", "PICO_SERVER_TLS_SERVER_NAME=pico.example.com",
                "PICO_TOKEN_FILE=/var/run/secrets/pico/token",
            ],
            pod.Spec.InitContainers[0].Env.Select(e => $"{e.Name}={e.Value}"));
        Assert.Equal("pico-ca", pod.Spec.Volumes.Single(v => v.Name == "pico-forward-ca").ConfigMap.Name);
        Assert.NotNull(pod.Spec.Volumes.Single(v => v.Name == "pico-forward-token").Projected);
        Assert.Equal(["pico-agent:dev", "pico-agent:0.15.0"], pod.Spec.InitContainers.Select(c => c.Image));
    }

    [Fact]
    public void Pod_WithBothAnnotations_GetsBothOnPortsOfTheirOwn_AndOnlyOnce()
    {
        var (pod, result) = Inject("pico.dev/forward: 8004=acme-db, pico.dev/endpoints: web/8080", App);

        Assert.Empty(result.Problems);
        Assert.Equal(["pico-forward", "pico-agent"], pod.Spec.InitContainers.Select(c => c.Name));
        Assert.Equal("127.0.0.1:8006", Variable(pod.Spec.InitContainers[0], "PICO_PROBE_ADDR"));
        Assert.Equal(":8005", Variable(pod.Spec.InitContainers[1], "PICO_BIND_ADDR"));
        Assert.Distinct(pod.Spec.Volumes.Select(v => v.Name));
        Assert.Equal(InjectionResult.NotAsked, Injector().Inject(JsonNode.Parse(KubernetesJson.Serialize(pod))!.AsObject(), "shop"));
    }

    [Fact]
    public void Pod_WithAPortForAll_GivesItsOwnContainersTheUrl_AndOnlyTheSidecarTheFile_AndOnlyOnce()
    {
        const string Spec = "initContainers: [{name: migrate}], containers: [{name: app, env: [{name: ACME, value: $(PICO_FORWARD_URL)/acme-db}]}, "
            + "{name: own, env: [{name: PICO_FORWARD_URL, value: elsewhere}]}]";

        var (pod, result) = Inject("pico.dev/forward: '5432=acme-db,15432=*', pico.dev/endpoints: web/8080", Spec);

        Assert.Empty(result.Problems);
        var containers = PodResources.Containers(pod.Spec).ToDictionary(c => c.Name);
        var (sidecar, agent) = (containers["pico-forward"], containers["pico-agent"]);
        var url = $"http://127.0.0.1:8005/ports/{Variable(sidecar, "PICO_PORTS_KEY")}";
        Assert.Equal(["forward", "5432=acme-db", "15432=*"], sidecar.Args);
        Assert.Equal([url, "$(PICO_FORWARD_URL)/acme-db"], containers["app"].Env.Select(e => e.Value));
        Assert.Equal((url, "elsewhere"), (Variable(containers["migrate"], "PICO_FORWARD_URL"), Variable(containers["own"], "PICO_FORWARD_URL")));
        Assert.DoesNotContain(agent.Env, e => e.Value?.Contains(Variable(sidecar, "PICO_PORTS_KEY"), StringComparison.Ordinal) == true);
        var volume = Assert.Single(pod.Spec.Volumes, v => v.EmptyDir is { Medium: "Memory" });
        var mount = Assert.Single(containers.Values.SelectMany(c => c.VolumeMounts ?? []), m => m.Name == volume.Name);
        Assert.Equal(($"{mount.MountPath}/ports", null), (Variable(sidecar, "PICO_PORTS_FILE"), mount.ReadOnlyProperty));
        Assert.Contains(mount, sidecar.VolumeMounts);
        Assert.Equal(InjectionResult.NotAsked, Injector().Inject(JsonNode.Parse(KubernetesJson.Serialize(pod))!.AsObject(), "shop"));
    }

    [Fact]
    public void Pod_WithOnlyFixedPorts_GetsNoUrl_AndMayHaveAnyVolumeOfItsOwn()
    {
        var (pod, result) = Inject(Forwards, "volumes: [{name: pico-forward-ports}], " + App);

        Assert.Empty(result.Problems);
        Assert.Null(pod.Spec.Containers[0].Env);
    }

    [Theory]
    [InlineData("15432=*,15433=*", "",
        "'15433=*' is not allowed: only one wildcard port (PORT=*) can be specified, because it already serves all targets")]
    [InlineData("9090=*,15432=*", "", "'9090=*' is not allowed: the pod already uses port 9090")]
    [InlineData("15432=*,5432=acme-db", "volumes: [{name: pico-forward-ports}], ", "so rename the volume")]
    public void WrongPortForAll_DeniesThePod(string ports, string spec, string advice)
    {
        var (_, result) = Inject($"pico.dev/forward: '{ports}'", spec + "containers: [{name: app, ports: [{containerPort: 9090}]}]");

        Assert.Equal(InjectionOutcome.Denied, result.Outcome);
        Assert.Contains(advice, Assert.Single(result.Problems), StringComparison.Ordinal);
    }

    [Fact]
    public void Sidecar_BesideAnAgentThatWasMoved_AvoidsTheUsualPortToo()
    {
        var (pod, result) = Inject($"{Both}, pico.dev/agent-port: '9000'", App);

        Assert.Empty(result.Problems);
        Assert.Equal("127.0.0.1:9001", Variable(pod.Spec.InitContainers[0], "PICO_PROBE_ADDR"));
    }

    [Theory]
    [InlineData("pico.dev/inject: 'false'", 0)]
    [InlineData("pico.dev/memory-limit: 64Mi", 0)]
    [InlineData("pico.dev/server: 'ws://other.example'", 1)]
    [InlineData("pico.dev/server-ca: secret/ca", 1)]
    public void Settings_BesideTheAnnotation_AskForNoAgent_AndThoseOfAnAgentAreTold(string setting, int problems)
    {
        var (pod, result) = Inject($"{Forwards}, {setting}", App);

        Assert.Equal(problems, result.Problems.Count);
        Assert.All(result.Problems, problem => Assert.Contains("the pod has no agent", problem, StringComparison.Ordinal));
        Assert.Equal("pico-forward", Assert.Single(pod.Spec.InitContainers).Name);
    }

    [Fact]
    public void Sidecar_InAMesh_StartsAfterANativeProxy()
    {
        var (pod, _) = Inject(Forwards, "initContainers: [{name: istio-init}, {name: istio-proxy, restartPolicy: Always}, {name: migrate}], " + App);

        Assert.Equal(["istio-init", "istio-proxy", "pico-forward", "migrate"], pod.Spec.InitContainers.Select(c => c.Name));
    }

    [Fact]
    public void BothSidecars_UnderAQuota_ShareWhatIsLeft_AndThePodStaysGuaranteed()
    {
        var quota = KubernetesYaml.Deserialize<V1ResourceQuota>("spec: {hard: {limits.cpu: 4200m}}");

        var (pod, _) = Inject(Both, "containers: [{name: app, resources: {limits: {cpu: '4', memory: 1Gi}}}]", facts: new([quota], [], []));

        Assert.Equal([0.1m, 0.1m], pod.Spec.InitContainers.Select(c => PodResources.Limit(c, "cpu")));
        Assert.True(PodResources.IsGuaranteed(pod.Spec));
    }

    [Theory]
    [InlineData(Forwards, 200)]
    [InlineData(Both, 100)]
    public void Sidecars_OfAGuaranteedPod_ShareATenthOfItsCpu(string annotations, int millicores)
    {
        var (pod, _) = Inject(annotations, "containers: [{name: app, resources: {limits: {cpu: '2', memory: 1Gi}}}]");

        Assert.All(pod.Spec.InitContainers, sidecar => Assert.Equal(millicores, 1000 * PodResources.Request(sidecar, "cpu")));
    }

    [Fact]
    public void Sidecar_UnderAMaximumForThePod_LeavesRoomForAnInitContainer()
    {
        var range = KubernetesYaml.Deserialize<V1LimitRangeItem>("{type: Pod, max: {cpu: '1'}}");
        const string Spec = "initContainers: [{name: migrate, resources: {limits: {cpu: 900m}}}], containers: [{name: app, resources: {limits: {cpu: 500m}}}]";

        Assert.Equal(0.1m, PodResources.Limit(Inject(Forwards, Spec, facts: new([], [range], [])).Pod.Spec.InitContainers[0], "cpu"));
    }

    [Fact]
    public void Pod_ThatRunsToItsEnd_GetsTheSidecar()
    {
        Assert.Equal(InjectionOutcome.Injected, Inject(Forwards, "restartPolicy: Never, " + App).Result.Outcome);
    }

    [Fact]
    public void PodsOwnBudget_UnderALimitRange_CoversBothSidecars_AndAnInitContainer()
    {
        var range = KubernetesYaml.Deserialize<V1LimitRangeItem>("{type: Container, min: {cpu: 50m}}");
        const string Spec = "resources: {requests: {cpu: 100m}}, containers: [{name: app, resources: {requests: {cpu: 100m}}}]";
        const string Init = "resources: {requests: {cpu: 300m}}, initContainers: [{name: migrate, resources: {requests: {cpu: 300m}}}], " + App;

        Assert.Equal(0.2m, Inject(Both, Spec, facts: new([], [range], [])).Pod.Spec.Resources.Requests["cpu"].ToDecimal());
        Assert.Equal(0.35m, Inject(Forwards, Init, facts: new([], [range], [])).Pod.Spec.Resources.Requests["cpu"].ToDecimal());
    }

    [Theory]
    [InlineData("acme-db:5432", "expected PORT=ENDPOINT or")]
    [InlineData("0.0.0.0:6379=acme-cache", "specify the port without an address")]
    [InlineData("443=acme-web", "from 1024 to 65535")]
    [InlineData("0=acme-web", "from 1024 to 65535")]
    [InlineData("9090=acme-web", "the pod already uses port 9090")]
    [InlineData("8080=acme-web", "the pod already uses port 8080")]
    [InlineData("5432=globex-db", "port 5432 is listed twice")]
    [InlineData("8443=acme-net/wiki.corp", "a host and a port")]
    public void WrongPort_AmongRightOnes_DeniesThePod(string wrong, string advice)
    {
        const string Spec = "containers: [{name: app, ports: [{containerPort: 9090}, {containerPort: 5432, protocol: UDP}]}]";

        var (_, result) = Inject($"pico.dev/forward: '5432=acme-db,{wrong}', pico.dev/endpoints: 'web/8080,db/tcp://db.shop:5432'", Spec);

        Assert.Equal(InjectionOutcome.Denied, result.Outcome);
        Assert.StartsWith($"pico.dev/forward: '{wrong}' is not allowed: ", Assert.Single(result.Problems), StringComparison.Ordinal);
        Assert.Contains(advice, result.Problems[0], StringComparison.Ordinal);
    }

    [Fact]
    public void LowPort_InAPodThatOpensItToAllUsers_IsForwarded()
    {
        const string Sysctl = "securityContext: {sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: '0'}]}, ";

        Assert.Equal(["forward", "443=acme-web"], Inject("pico.dev/forward: 443=acme-web", Sysctl + App).Pod.Spec.InitContainers[0].Args);
    }

    [Fact]
    public void Pod_OfAReleaseWithoutServiceAccountClients_StartsWithoutTheSidecar_AndSaysWhy()
    {
        _template.ClientAudience = "";

        var (pod, result) = Inject(Forwards, App);

        Assert.Equal(InjectionOutcome.Skipped, result.Outcome);
        Assert.Null(pod.Spec.InitContainers);
        Assert.Contains("set auth.serviceAccounts.enabled", pod.GetAnnotation("pico.dev/problems"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Forwards, "hostNetwork: true, ", "every process on the node")]
    [InlineData(Forwards, "os: {name: windows}, ", "Windows")]
    [InlineData(Forwards, "volumes: [{name: pico-forward-token}], ", "rename the volume")]
    [InlineData("pico.io/forward: 5432=acme-db", "", "add an annotation such as pico.dev/forward")]
    public void JobsPod_ThatCannotHaveTheSidecar_IsLeftAsItIs(string annotations, string spec, string cause)
    {
        var (_, result) = Inject(annotations, spec + App, owner: "Job");

        Assert.Null(result.Patch);
        Assert.Contains(cause, Assert.Single(result.Problems), StringComparison.Ordinal);
    }

    private static string Variable(V1Container container, string name) => container.Env.Single(e => e.Name == name).Value;

    private PodInjector Injector() => new(_template, new InjectionPolicy([]), ControllerVerb.AgentOptions, static () => $"{Guid.NewGuid():N}");

    private (V1Pod Pod, InjectionResult Result) Inject(string annotations, string spec, NamespaceFacts? facts = null, string owner = "ReplicaSet")
    {
        var pod = Manifests.Parse($"metadata: {{ownerReferences: [{{kind: {owner}}}], annotations: {{ {annotations} }} }}\nspec: {{ {spec} }}");
        var result = Injector().Inject(pod, "shop", facts);
        return (KubernetesJson.Deserialize<V1Pod>((result.Patch is null ? pod : Rfc6902.Apply(pod, result.Patch)).ToJsonString()), result);
    }
}
