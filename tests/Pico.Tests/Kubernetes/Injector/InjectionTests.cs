using System.Text.Json.Nodes;
using Pico.Cli.Verbs;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.Injector;

/// <summary>Pods in, pods out.</summary>
public sealed class InjectionTests
{
    private const string Simple = """
        metadata:
          generateName: web-7d9-
          annotations: {pico.dev/inject: "true", pico.dev/endpoints: "orders/8080"}
        spec:
          containers:
          - {name: app, image: nginx, ports: [{containerPort: 8080}]}
        """;

    private const string Rich = """
        metadata:
          generateName: web-7d9-
          labels: {app: web, pico.dev/inject: "true"}
          annotations:
            kubectl.kubernetes.io/default-container: log
            pico.dev/server: wss://pico.example.com
            pico.dev/token-secret: pico-credential
            pico.dev/log.level: debug
            pico.dev/connections: "3"
            pico.dev/memory-limit: ""
            pico.dev/cpu-request: 50m
            pico.dev/image: registry.example.com/pico-agent:1
            pico.dev/strict-readiness: "true"
        spec:
          terminationGracePeriodSeconds: 120
          initContainers:
          - {name: migrate, image: migrate}
          volumes: [{name: data, emptyDir: {}}]
          containers:
          - {name: app, image: nginx, ports: [{containerPort: 8004}], lifecycle: {preStop: {exec: {command: [sleep, "5"]}}}}
          - {name: log, image: log, lifecycle: {postStart: {exec: {command: ["true"]}}}}
        """;

    private readonly PodInjector _injector =
        new(new AgentTemplate(), new InjectionPolicy(["forbidden"]), ControllerVerb.AgentOptions, static () => "0123456789abcdef");

    [Fact]
    public void Pod_GetsASidecarContainer()
    {
        var pod = Inject(Simple, out var result);

        Assert.Equal(InjectionOutcome.Injected, result.Outcome);
        Golden.Check("pod-simple-native", pod);
    }

    [Fact]
    public void Pod_WithManySettings_GetsThemAll()
    {
        Golden.Check("pod-rich-native", Inject(Rich, out var result));

        Assert.Empty(result.Problems);
    }

    [Fact]
    public void Pod_ThatWasInjected_IsLeftAsItIs() => Assert.Equal(InjectionResult.NotAsked, _injector.Inject(Inject(Rich, out _), "shop"));

    [Theory]
    [InlineData("metadata: {}\nspec: {containers: [{name: a}]}")]
    [InlineData("metadata: {annotations: {pico.dev/inject: 'false', pico.dev/endpoints: a/1}}\nspec: {containers: [{name: a}]}")]
    [InlineData("metadata: {labels: {pico.dev/component: server}, annotations: {pico.dev/inject: 'true'}}\nspec: {containers: [{name: a}]}")]
    public void Pod_ThatDoesNotAsk_IsNotTouched(string pod)
    {
        var result = _injector.Inject(Manifests.Parse(pod), "shop");

        Assert.Equal(InjectionResult.NotAsked, result);
    }

    [Theory]
    [InlineData("kube-system", "", "the namespace kube-system is excluded")]
    [InlineData("forbidden", "", "the namespace forbidden is excluded")]
    [InlineData("shop", "hostNetwork: true", "it uses the host network")]
    public void Pod_ThatCannotHaveAnAgent_IsLeftAlone_WithAReason(string @namespace, string spec, string reason)
    {
        var pod = Manifests.Parse($"metadata: {{annotations: {{pico.dev/inject: 'true'}}}}\nspec:\n  containers: [{{name: a}}]\n  {spec}");

        var result = _injector.Inject(pod, @namespace);

        Assert.Equal(InjectionOutcome.Skipped, result.Outcome);
        Assert.Null(result.Patch);
        Assert.StartsWith(reason, Assert.Single(result.Problems), StringComparison.Ordinal);
    }

    [Fact]
    public void PodOfAJob_GetsASidecarContainer()
    {
        var pod = Manifests.Parse("metadata: {ownerReferences: [{kind: Job, name: j, uid: u, apiVersion: batch/v1}], annotations: {pico.dev/inject: 'true'}}\nspec: {containers: [{name: a}]}");

        Assert.Equal(InjectionOutcome.Injected, _injector.Inject(pod, "shop").Outcome);
    }

    [Fact]
    public void BadAnnotation_HoweverLong_LeavesThePodWithAnnotationsThatTheApiServerTakes()
    {
        var image = new string('a', 200_000);

        var pod = Inject($"metadata: {{annotations: {{pico.dev/inject: 'true', pico.dev/image: '{image}'}}}}\nspec: {{containers: [{{name: a}}]}}", out _);

        Assert.InRange(pod["metadata"]!["annotations"]!.AsObject().Sum(a => a.Key.Length + ((string)a.Value!).Length), 200_000, 256 * 1024);
    }

    [Theory]
    [InlineData("pico.dev/port", "80", "expected a port from 1024 to 65535")]
    [InlineData("pico.dev/image", "two words", "expected an image")]
    [InlineData("pico.dev/image-pull-policy", "Sometimes", "expected Always, IfNotPresent or Never")]
    [InlineData("pico.dev/memory-limit", "lots", "expected a quantity")]
    [InlineData("pico.dev/memory-limit", "1Mi", "exceeds the limit of 1Mi")]
    [InlineData("pico.dev/connections", "many", "a whole number from 1 to 16")]
    [InlineData("pico.dev/hold-stop", "yes", "expected true or false")]
    [InlineData("pico.dev/follow-readiness", "no", "expected true or false")]
    public void BadAnnotation_IsTold_AndItsDefaultStands(string name, string value, string expected)
    {
        var good = Inject("metadata: {annotations: {pico.dev/inject: 'true'}}\nspec: {containers: [{name: a}]}", out _);
        var bad = Inject($"metadata: {{annotations: {{pico.dev/inject: 'true', {name}: '{value}'}}}}\nspec: {{containers: [{{name: a}}]}}", out var result);

        Assert.Equal(InjectionOutcome.Injected, result.Outcome);
        Assert.Contains(expected, Assert.Single(result.Problems), StringComparison.Ordinal);
        Assert.Equal(result.Problems[0], (string?)bad["metadata"]!["annotations"]!["pico.dev/problems"]);
        Assert.True(JsonNode.DeepEquals(good["spec"], bad["spec"]));
    }

    [Fact]
    public void OptionsThatTheInjectorSets_AreTheAgents()
    {
        var pod = Inject(Simple, out _);

        var variables = pod["spec"]!["initContainers"]![0]!["env"]!.AsArray().Select(e => (string)e!["name"]!).Where(name => name[0] != '_');
        Assert.Subset(ControllerVerb.AgentOptions.Names.Select(AgentOptionRules.Variable).ToHashSet(), variables.ToHashSet());
    }

    [Theory]
    [InlineData("configmap/pico-ca", """{"configMap":{"name":"pico-ca","items":[{"key":"ca.crt","path":"ca.crt"}],"optional":true},"name":"pico-server-ca"}""")]
    [InlineData("secret/pico-ca", """{"secret":{"secretName":"pico-ca","items":[{"key":"ca.crt","path":"ca.crt"}],"optional":true},"name":"pico-server-ca"}""")]
    public void Pod_WithAuthoritiesForItsServer_TrustsThem(string source, string volume)
    {
        var template = new AgentTemplate { Server = "wss://pico-upstream.pico.svc:8001", ServerCa = source };
        var result = new PodInjector(template, new InjectionPolicy([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef")
            .Inject(Manifests.Parse(Simple), "shop");
        var spec = Rfc6902.Apply(Manifests.Parse(Simple), result.Patch!)["spec"]!;

        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(volume), spec["volumes"]!.AsArray().Single(v => (string?)v!["name"] == "pico-server-ca")));
        var agent = spec["initContainers"]![0]!;
        Assert.Equal("/etc/pico/server-ca", (string?)agent["volumeMounts"]!.AsArray().Single(v => (string?)v!["name"] == "pico-server-ca")!["mountPath"]);
        Assert.Equal("/etc/pico/server-ca/ca.crt", Variable(agent, "PICO_SERVER_TLS_CA_FILE"));
    }

    [Theory]
    [InlineData("pico.dev/server: wss://other.example.com", null, null)]
    [InlineData("pico.dev/server: wss://other.example.com, pico.dev/server-ca: configmap/other", "/etc/pico/server-ca/ca.crt", null)]
    [InlineData("pico.dev/server: ws://other.example.com, pico.dev/server-ca: configmap/other", null, "pico.dev/server-ca: has no effect without a wss:// server")]
    public void Pod_WithAnotherServer_DoesNotTrustTheAuthoritiesOfTheFirst(string annotations, string? file, string? problem)
    {
        var template = new AgentTemplate { Server = "wss://pico-upstream.pico.svc:8001", ServerCa = "configmap/pico-ca" };
        var pod = $"{{metadata: {{name: web, annotations: {{pico.dev/inject: \"true\", {annotations}}}}}, spec: {{containers: [{{name: app}}]}}}}";
        var result = new PodInjector(template, new InjectionPolicy([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef")
            .Inject(Manifests.Parse(pod), "shop");

        var agent = Rfc6902.Apply(Manifests.Parse(pod), result.Patch!)["spec"]!["initContainers"]![0]!;
        Assert.Equal(file, Variable(agent, "PICO_SERVER_TLS_CA_FILE"));
        Assert.Equal(problem is null ? [] : [problem], result.Problems.Select(p => p[..Math.Min(p.Length, problem?.Length ?? 0)]));
    }

    [Theory]
    [InlineData("wss://pico-upstream.pico.svc:8001", "tunnels")]
    [InlineData("https://PICO-upstream.pico.svc:8001", "tunnels")]
    [InlineData("wss://Other.example.com", "other.example.com")]
    [InlineData("wss://other.example.com:8001", "other.example.com")]
    [InlineData("wss://pico-upstream.pico.svc:8001,ws://other.example.com", "other.example.com")]
    [InlineData("wss://pico-upstream.pico.svc", "pico-upstream.pico.svc")]
    public void Pod_WithAnotherServer_ShowsItATokenThatIsForThatOneAlone(string server, string audience)
    {
        var template = new AgentTemplate { Server = "ws://pico-upstream.pico.svc:8001", TokenAudience = "tunnels" };
        var pod = $"{{metadata: {{name: web, annotations: {{pico.dev/inject: \"true\", pico.dev/server: \"{server}\"}}}}, spec: {{containers: [{{name: app}}]}}}}";
        var result = new PodInjector(template, new InjectionPolicy([]), ControllerVerb.AgentOptions, static () => "0123456789abcdef")
            .Inject(Manifests.Parse(pod), "shop");

        var volume = Rfc6902.Apply(Manifests.Parse(pod), result.Patch!)["spec"]!["volumes"]!.AsArray().Single(v => (string?)v!["name"] == "pico-token")!;
        Assert.Equal(audience, (string?)volume["projected"]!["sources"]![0]!["serviceAccountToken"]!["audience"]);
    }

    [Fact]
    public void Endpoints_WithSettings_ReachTheAgentAsTheyAreWritten()
    {
        const string Endpoints = "web/8080?session=cookie&host=local&access=token+10.0.0.0/8";

        var pod = Inject($"metadata: {{annotations: {{pico.dev/endpoints: '{Endpoints}'}}}}\nspec: {{containers: [{{name: a}}]}}", out var result);

        Assert.Empty(result.Problems);
        Assert.Equal(Endpoints, Variable(pod["spec"]!["initContainers"]![0]!, "PICO_ENDPOINTS"));
    }

    private static string? Variable(JsonNode container, string name) =>
        (string?)container["env"]!.AsArray().SingleOrDefault(v => (string?)v!["name"] == name)?["value"];

    private JsonObject Inject(string yaml, out InjectionResult result)
    {
        var pod = Manifests.Parse(yaml);
        result = _injector.Inject(pod, "shop");
        return Rfc6902.Apply(pod, result.Patch!);
    }
}
