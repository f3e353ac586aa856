using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging.Abstractions;
using Pico.Cli.Verbs;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Injector;

/// <summary>An injected agent never keeps its application from running.</summary>
public sealed class InjectionFitTests : IDisposable
{
    private const string Asks = "pico.dev/inject: 'true'";
    private const string App = "containers: [{name: a}]";
    private const string Limited = "containers: [{name: a, resources: {requests: {cpu: 100m}, limits: {cpu: '2'}}}]";
    private const string Budgeted = "resources: {requests: {cpu: 100m}, limits: {cpu: '1', memory: 100Mi}}, " + Requesting;
    private const string Requesting = "containers: [{name: a, resources: {requests: {cpu: 100m}}}]";
    private const string Meshed = "containers: [{name: a}, {name: istio-proxy}]";

    private readonly FakeApiServer _api = new();
    private readonly AgentTemplate _template = new();
    private readonly Dictionary<string, JsonObject> _answers = [];

    public InjectionFitTests() => _api.Intercept = request => _answers.TryGetValue(request.RequestUri!.AbsolutePath, out var answer) ? FakeApiServer.Json(answer) : null;

    public void Dispose() => _api.Dispose();

    [Theory]
    [InlineData(App, "", "", "10m/ 32Mi/128Mi")]
    [InlineData(Limited, "", "", "10m/2 32Mi/128Mi")]
    [InlineData(Limited, "resourcequotas", "spec: {hard: {limits.cpu: '8'}}", "10m/250m 32Mi/128Mi")]
    [InlineData(Limited, "resourcequotas", "spec: {hard: {limits.cpu: '3'}}, status: {used: {limits.cpu: 900m}}", "10m/100m 32Mi/128Mi")]
    [InlineData(Limited, "limitranges", "spec: {limits: [{type: Pod, max: {cpu: 2100m}}]}", "10m/100m 32Mi/128Mi")]
    [InlineData(Limited, "limitranges", "spec: {limits: [{type: Container, min: {cpu: 50m, memory: 256Mi}}]}", "50m/2 256Mi/256Mi")]
    [InlineData(App, "limitranges", "spec: {limits: [{type: Container, max: {cpu: 200m, memory: 64Mi}}]}", "10m/200m 32Mi/64Mi")]
    [InlineData(App, "limitranges", "spec: {limits: [{type: Container, maxLimitRequestRatio: {cpu: '3', memory: '2'}}]}", "84m/250m 64Mi/128Mi")]
    [InlineData("containers: [{name: a, resources: {limits: {cpu: '4', memory: 1Gi}}}]", "", "", "250m/250m 128Mi/128Mi")]
    [InlineData("resources: {limits: {memory: 100Mi}}, " + App, "", "", "10m/ 0/100Mi")]
    [InlineData("resources: {requests: {cpu: '2'}, limits: {cpu: '2'}}, " + App, "", "", "0/ 32Mi/128Mi")]
    [InlineData("resources: {requests: {cpu: '2', memory: 2Gi}}, " + App, "", "", "0/ 0/128Mi")]
    [InlineData("resources: {requests: {cpu: '2'}}, " + Limited, "", "", "0/2 32Mi/128Mi")]
    [InlineData("containers: [{name: a, resources: {limits: {cpu: '1', memory: 1Gi}}}]", "", "", "100m/100m 128Mi/128Mi")]
    [InlineData("containers: [{name: a, resources: {limits: {cpu: 300m, memory: 1Gi}}}]", "", "", "50m/50m 128Mi/128Mi")]
    [InlineData(
        "containers: [{name: a, resources: {limits: {cpu: '1', memory: 1Gi}}}, {name: b, resources: {limits: {cpu: 505m, memory: 1Gi}}}]", "", "",
        "150m/150m 128Mi/128Mi")]
    [InlineData("containers: [{name: a, resources: {limits: {cpu: '1', memory: 1Gi}}}]", "resourcequotas", "spec: {hard: {requests.cpu: 1080m}}", "80m/80m 128Mi/128Mi")]
    [InlineData(Limited, "resourcequotas", "spec: {scopes: [Terminating], hard: {limits.cpu: '2'}}", "10m/250m 32Mi/128Mi")]
    [InlineData(Budgeted, "limitranges", "spec: {limits: [{type: Container, default: {cpu: 500m, memory: 512Mi}}]}", "0/250m 0/100Mi")]
    [InlineData(Budgeted, "limitranges", "spec: {limits: [{type: Container, min: {cpu: 50m}}]}", "50m/250m 0/100Mi")]
    public async Task Resources_FitThePodAndItsNamespace(string spec, string kind, string rule, string expected)
    {
        if (kind.Length > 0)
            Put($"/api/v1/namespaces/shop/{kind}", rule);

        var resources = Agent((await InjectAsync(Asks, spec)).Pod)["resources"]!;

        Assert.Equal(expected, $"{resources["requests"]?["cpu"]}/{resources["limits"]?["cpu"]} {resources["requests"]?["memory"]}/{resources["limits"]?["memory"]}");
    }

    [Theory]
    [InlineData("memory", "64Mi", "resources: {limits: {cpu: '2', memory: 2Gi}}, " + App)]
    [InlineData("cpu", "300m", "resources: {limits: {cpu: '2', memory: 2Gi}}, " + App)]
    [InlineData("cpu", "300m", "containers: [{name: a, resources: {limits: {cpu: '1', memory: 1Gi}}}]")]
    public async Task AnnotatedLimit_BesidePodLevelResources_OrInAGuaranteedPod_IsFollowed(string resource, string limit, string spec)
    {
        var (pod, _) = await InjectAsync($"{Asks}, pico.dev/{resource}-limit: {limit}", spec);

        Assert.Equal(limit, (string?)Agent(pod)["resources"]!["limits"]![resource]);
    }

    /// <summary>The API server then refuses the pod, so a rollout waits and the working pods stay.</summary>
    [Theory]
    [InlineData(Limited, "resourcequotas", "spec: {hard: {limits.cpu: '2'}}")]
    [InlineData(Limited, "resourcequotas", "spec: {hard: {requests.cpu: 215m}}, status: {used: {requests.cpu: 110m}}")]
    [InlineData(Limited, "limitranges", "spec: {limits: [{type: Pod, max: {cpu: '2'}}]}")]
    [InlineData(App, "resourcequotas", "spec: {scopes: [NotBestEffort], hard: {requests.cpu: '4'}}")]
    public async Task Pod_WithoutRoomForItsAgent_GetsItAnyway(string spec, string kind, string rule)
    {
        Put($"/api/v1/namespaces/shop/{kind}", rule);

        var (pod, result) = await InjectAsync(Asks, spec);

        Assert.Equal(InjectionOutcome.Injected, result.Outcome);
        Assert.Equal("pico-agent", (string?)Agent(pod)["name"]);
    }

    [Theory]
    [InlineData("{requests: {cpu: 100m}, limits: {cpu: 100m}}", "150m/150m")]
    [InlineData("{requests: {cpu: 100m}, limits: {cpu: 500m}}", "150m/500m")]
    [InlineData("{requests: {cpu: 200m}}", "200m/")]
    public async Task PodLevelResources_UnderALimitRangesMinimum_RiseByWhatIsMissing(string budget, string expected)
    {
        Put("/api/v1/namespaces/shop/limitranges", "spec: {limits: [{type: Container, min: {cpu: 50m}}]}");

        var resources = (await InjectAsync(Asks, $"resources: {budget}, {Requesting}")).Pod["spec"]!["resources"]!;

        Assert.Equal(expected, $"{resources["requests"]!["cpu"]}/{resources["limits"]?["cpu"]}");
    }

    [Theory]
    [InlineData("", Meshed, "exec", "sleep")]
    [InlineData("", "containers: [{name: a}, {name: linkerd-proxy}]", "exec", "sleep")]
    [InlineData(", pico.dev/image: other", Meshed, "exec", "sleep")]
    [InlineData("", "terminationGracePeriodSeconds: 0, " + Meshed, "exec", "httpGet")]
    [InlineData(", traffic.sidecar.istio.io/excludeInboundPorts: '25, 8004'", Meshed, "httpGet", "httpGet")]
    [InlineData(", config.linkerd.io/skip-inbound-ports: 8000-8010", "containers: [{name: a}, {name: linkerd-proxy}]", "httpGet", "httpGet")]
    [InlineData(", config.linkerd.io/skip-inbound-ports: '8004'", Meshed, "exec", "sleep")]
    [InlineData(", traffic.sidecar.istio.io/excludeInboundPorts: '25, 8003, 8005'", Meshed, "exec", "sleep")]
    [InlineData(", config.linkerd.io/skip-inbound-ports: '7000-8003,8005-9000'", "containers: [{name: a}, {name: linkerd-proxy}]", "exec", "sleep")]
    public async Task ProbesAndHooks_CrossThePodsNetwork_OnlyWhereNoMeshTakesThem(string annotations, string spec, string? probe, string hook)
    {
        var (pod, _) = await InjectAsync(Asks + annotations, spec);

        Assert.All((string[])["livenessProbe", "readinessProbe"], name => Assert.Equal(probe, HandlerOf(Agent(pod)[name])));
        Assert.Equal(probe == "exec" ? probe : null, HandlerOf(Agent(pod)["startupProbe"]));
        Assert.Equal(hook, HandlerOf(pod["spec"]!["containers"]![0]!["lifecycle"]!["preStop"]));
    }

    [Fact]
    public void Mesh_WithoutTheProbeCommand_GetsNoProbes_AndStillTheSleepingHook()
    {
        _template.HasProbeCommand = false;
        var pod = Manifests.Parse($"metadata: {{annotations: {{ {Asks} }} }}\nspec: {{ {Meshed} }}");

        var injected = Rfc6902.Apply(pod, Injector().Inject(pod, "shop").Patch!);

        Assert.Equal("sleep", HandlerOf(injected["spec"]!["containers"]![0]!["lifecycle"]!["preStop"]));
        Assert.Null(Agent(injected)["readinessProbe"]);
    }

    [Fact]
    public async Task Agent_WhoseMeshIsInjectedAfterIt_IsProbedByCommandToo()
    {
        var (pod, _) = await InjectAsync(Asks, App);
        pod["spec"]!["containers"]!.AsArray().Add(Manifests.Parse("name: istio-proxy"));

        var again = Rfc6902.Apply(pod, Injector().Inject(pod, "shop").Patch!);

        Assert.Equal("exec", HandlerOf(Agent(again)["startupProbe"]));
        Assert.True(JsonNode.DeepEquals(Agent(pod)["env"], Agent(again)["env"]));
        Assert.Null(Injector().Inject(again, "shop").Patch);
    }

    [Theory]
    [InlineData("", true, null)]
    [InlineData(", pico.dev/follow-readiness: 'false'", true, "true")]
    [InlineData("", false, "true")]
    public void Agent_WaitsForAVerdict_OnlyWhereOneWillCome(string annotations, bool mayPatch, string? expected)
    {
        var pod = Manifests.Parse($"metadata: {{annotations: {{ {Asks}{annotations} }} }}\nspec: {{ {App} }}");

        var injected = Rfc6902.Apply(pod, Injector(mayPatch).Inject(pod, "shop").Patch!);

        Assert.Equal(expected, (string?)injected["metadata"]!["annotations"]!["pico.dev/ready"]);
    }

    [Fact]
    public async Task Namespace_ThatCannotBeRead_StillGetsAgents()
    {
        _api.Intercept = _ => FakeApiServer.Fail(HttpStatusCode.Forbidden, "Forbidden");

        Assert.Equal(InjectionOutcome.Injected, (await InjectAsync(Asks, Limited)).Result.Outcome);
    }

    [Theory]
    [InlineData(Asks, "os: {name: windows}, ", "runs on Windows")]
    [InlineData(Asks, "nodeSelector: {kubernetes.io/os: windows}, ", "runs on Windows")]
    [InlineData(
        Asks, "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: In, values: [windows]}]}]}}}, ",
        "runs on Windows")]
    [InlineData(Asks, "volumes: [{name: pico-token}], ", "rename the volume")]
    [InlineData("pico.dev/log.level: debug", "", "pico.dev/inject: \"true\"")]
    [InlineData("pico.io/inject: 'true'", "", "the annotation pico.io/inject does not")]
    public async Task Pod_ThatCannotHaveAnAgent_IsUntouched_AndToldWhatToDo(string annotations, string spec, string advice)
    {
        var (_, result) = await InjectAsync(annotations, spec + App);

        Assert.Null(result.Patch);
        Assert.Contains(advice, Assert.Single(result.Problems), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("pico.dev/port: '9000'", App, 9000, false)]
    [InlineData("pico.dev/port: '8080', pico.dev/agent-port: '9000'", App, 9000, false)]
    [InlineData("pico.dev/endpoints: 'a/8004,b/tcp://localhost:8005?health=tcp'", App, 8006, false)]
    [InlineData("pico.dev/port: '8080', pico.dev/endpoints: web/8080", App, 8004, true)]
    [InlineData("pico.dev/port: '8080'", "containers: [{name: a, ports: [{containerPort: 8080}]}]", 8004, true)]
    [InlineData("pico.dev/agent-port: '8080'", "containers: [{name: a, readinessProbe: {tcpSocket: {port: 8080}}}]", 8004, true)]
    [InlineData("pico.dev/port: '7000'", App, 8004, true)]
    public async Task Agent_NeverTakesAPortOfTheApplication(string annotations, string spec, int port, bool isTold)
    {
        Put("/apis/pico.dev/v1alpha1/namespaces/shop/picoendpoints", "spec: {endpointId: web, selector: {matchLabels: {app: web}}, port: 7000}");

        var (pod, result) = await InjectAsync($"{Asks}, {annotations}", spec);

        Assert.Equal(port, (int)Agent(pod)["ports"]![0]!["containerPort"]!);
        Assert.Equal(isTold, result.Problems.Any(p => p.Contains($"the agent listens on {port}", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("", 30, "7s")]
    [InlineData("", 600, "10s")]
    [InlineData("", 0, "1s")]
    [InlineData(", pico.dev/hold-stop: 'false'", 30, "25s")]
    [InlineData(", pico.dev/grace-period: 20s", 30, "20s")]
    public async Task Drain_ThatHoldsTheApplication_IsShort(string annotations, int termination, string grace)
    {
        var (pod, _) = await InjectAsync(Asks + annotations, $"terminationGracePeriodSeconds: {termination}, {App}");

        Assert.Equal(grace, (string?)Agent(pod)["env"]!.AsArray().Single(v => (string?)v!["name"] == "PICO_GRACE_PERIOD")!["value"]);
    }

    [Theory]
    [InlineData("", App, 42)]
    [InlineData("", "terminationGracePeriodSeconds: 30, " + App, 42)]
    [InlineData("", "terminationGracePeriodSeconds: 600, " + Meshed, 615)]
    [InlineData("", "terminationGracePeriodSeconds: 0, " + App, 0)]
    [InlineData("", "terminationGracePeriodSeconds: 9223372036854775807, " + App, long.MaxValue)]
    [InlineData(", pico.dev/grace-period: 1m", "terminationGracePeriodSeconds: 30, " + App, 95)]
    [InlineData(", pico.dev/hold-stop: 'false'", "terminationGracePeriodSeconds: 30, " + App, 30)]
    [InlineData("", "terminationGracePeriodSeconds: 30, containers: [{name: a, lifecycle: {preStop: {sleep: {seconds: 3}}}}]", 30)]
    public async Task GracePeriod_GrowsByWhatPicosHookCanTake(string annotations, string spec, long seconds) =>
        Assert.Equal(seconds, (long)(await InjectAsync(Asks + annotations, spec)).Pod["spec"]!["terminationGracePeriodSeconds"]!);

    [Theory]
    [InlineData("", 30, 37, 3600)]
    [InlineData("", 3590, 3600, 18450)]
    [InlineData(", pico.dev/hold-stop: 'false'", 5, null, 3600)]
    [InlineData(", pico.dev/grace-period: 1h", 30, null, 18450)]
    [InlineData(", pico.dev/hold-stop: 'false'", 30, 25, 3600)]
    [InlineData(", pico.dev/grace-period: 20s", 30, null, 3600)]
    [InlineData(", pico.dev/image: 'pico-agent:0.15.0'", 3590, 3600, 18450)]
    public async Task Streams_AreKeptForMostOfThePodsGracePeriod_AndTheTokenOutlastsThem(string annotations, int termination, int? kept, int token)
    {
        var (pod, _) = await InjectAsync(Asks + annotations, $"terminationGracePeriodSeconds: {termination}, {App}");

        var variables = Agent(pod)["env"]!.AsArray().ToDictionary(v => (string)v!["name"]!, v => (string?)v!["value"]);
        Assert.Equal(kept, (int?)Pico.Core.SidecarShutdown.Read(variables.GetValueOrDefault)?.StreamGrace.TotalSeconds);
        Assert.Contains($"\"expirationSeconds\":{token},", pod.ToJsonString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "", "", null)]
    [InlineData(1654, ", openshift.io/scc: restricted-v2", "", null)]
    [InlineData(0, "", "securityContext: {runAsUser: 0}, ", 1654)]
    public async Task UserId_IsLeftToThePlatform_ButIsNeverRoot(int configured, string annotations, string spec, int? expected)
    {
        _template.RunAsUser = configured;

        var security = Agent((await InjectAsync(Asks + annotations, spec + App)).Pod)["securityContext"]!;

        Assert.Equal((expected, expected), ((int?)security["runAsUser"], (int?)security["runAsGroup"]));
    }

    [Fact]
    public async Task ShortPortAnnotation_WithoutAKnownServicePort_IsQuestioned() => Assert.Contains(
        "sets the agent's own port to 8080 (if that is intended, use pico.dev/agent-port, and if you meant the service's port",
        Assert.Single((await InjectAsync($"{Asks}, pico.dev/port: '8080'", App)).Result.Problems), StringComparison.Ordinal);

    [Fact]
    public async Task PullSecrets_AreAddedToThePodsOwn()
    {
        _template.ImagePullSecrets = ["shared", "pico"];

        var (pod, _) = await InjectAsync(Asks, "imagePullSecrets: [{name: own}, {name: shared}], " + App);

        Assert.Equal(["own", "shared", "pico"], pod["spec"]!["imagePullSecrets"]!.AsArray().Select(s => (string?)s!["name"]));
    }

    private static JsonNode Agent(JsonObject pod) => pod["spec"]!["initContainers"]![0]!;

    private static string? HandlerOf(JsonNode? probe) => probe?.AsObject().Single(member => member.Value is JsonObject).Key;

    private PodInjector Injector(bool mayPatch = true) =>
        new(_template, new InjectionPolicy([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef") { WritesReadiness = mayPatch };

    private void Put(string path, string content) => _answers[path] = Manifests.Parse($"metadata: {{resourceVersion: a}}\nitems: [{{metadata: {{name: rule}}, {content} }}]");

    private async Task<(JsonObject Pod, InjectionResult Result)> InjectAsync(string annotations, string spec)
    {
        using var client = _api.Connect(PacedClock.Shared);
        var facts = await new NamespaceReader(client, new TestClock(), NullLogger.Instance).ReadAsync("shop", TestContext.Current.CancellationToken);
        var pod = Manifests.Parse($"metadata: {{labels: {{app: web}}, annotations: {{ {annotations} }} }}\nspec: {{ {spec} }}");
        var result = Injector().Inject(pod, "shop", facts);
        return (result.Patch is null ? pod : Rfc6902.Apply(pod, result.Patch), result);
    }
}
