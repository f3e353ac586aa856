using System.Text.Json.Nodes;
using k8s.Models;
using Pico.Cli.Settings;
using Pico.Cli.Verbs;
using Pico.Configuration.Loading;
using Pico.Kubernetes;
using Pico.Kubernetes.AgentPods;
using Pico.Kubernetes.Endpoints.ServiceAgents;
using Pico.Kubernetes.Injector;
using Pico.Kubernetes.Observing;
using Pico.Kubernetes.Resources.Client;
using Pico.Kubernetes.Settings;
using Pico.Tests.Fixtures.Cli;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Kubernetes.AgentPods;

/// <summary>The controller's options for a cluster whose servers run elsewhere.</summary>
public sealed class AgentDefaultsTests
{
    private const string Proxy = "http://ann:hunter2@proxy.example.test:3128";

    private readonly ControllerOptions _options = new()
    {
        Agent =
        {
            Server = "wss://pico.example.test",
            ClientAudience = "clients",
            Config = new Dictionary<string, string> { ["server-tls.ca"] = "PEM", ["http-proxy"] = Proxy, ["log.level"] = "debug", ["connections"] = "3" },
        },
    };

    [Theory]
    [InlineData(null, "PEM", Proxy)]
    [InlineData("wss://pico.example.test", "PEM", Proxy)]
    [InlineData("ws://pico.example.test", null, Proxy)]
    [InlineData("wss://other.example.test", null, Proxy)]
    [InlineData("wss://pico.example.test,wss://other.example.test", null, Proxy)]
    [InlineData("wss://pico-upstream.pico.svc:8001", null, "none")]
    public void Agents_GetTheDefaultsThatSuitTheirServer(string? server, string? ca, string proxy)
    {
        var sidecar = Inject(server is null ? "" : $"pico.dev/server: '{server}'", out _).InitContainers[0];
        var standalone = Deploy(_options.Agent, server is null ? "" : $"server: '{server}'").Containers[0];

        Assert.All([sidecar, standalone], agent => Assert.Equal([ca, proxy, "3"], Options(agent, "server-tls.ca", "http-proxy", "connections")));
    }

    [Fact]
    public void Annotations_OverrideTheDefaults_UnlessTheyAreInvalid()
    {
        var agent = Inject("pico.dev/http-proxy: none, pico.dev/server-ca: secret/mine, pico.dev/connections: many", out _).InitContainers[0];

        Assert.Equal([null, "none", "3"], Options(agent, "server-tls.ca", "http-proxy", "connections"));
    }

    [Theory]
    [InlineData("grace-period", "5m", "", "grace-period", "7s")]
    [InlineData("grace-period", "2s", "", "grace-period", "2s")]
    [InlineData("server-tls.insecure", "true", "pico.dev/server-ca: secret/mine", "server-tls.insecure", null)]
    [InlineData("reconnect.min-delay", "10s", "pico.dev/reconnect.max-delay: 5s", "reconnect.max-delay", null)]
    [InlineData("reconnect.max-delay", "2h", "pico.dev/reconnect.min-delay: 1h", "reconnect.min-delay", "1h")]
    public void Default_IsFittedToThePod(string name, string value, string annotations, string option, string? expected)
    {
        _options.Agent.Config = new Dictionary<string, string> { [name] = value };

        var pod = Inject(annotations, out _);

        Assert.Equal([expected], Options(pod.InitContainers[0], option));
        Assert.Equal($"{pod.TerminationGracePeriodSeconds - 5}s", pod.InitContainers[0].Env.Single(variable => variable.Name == "_PICO_STREAM_GRACE").Value);
    }

    [Fact]
    public void Access_WithServersElsewhere_IsPassedWhereNoAgentCanIgnoreIt() => Assert.Contains(
        "access=token", Options(Deploy(_options.Agent, "access: {token: true}").Containers[0], "endpoints")[0], StringComparison.Ordinal);

    [Fact]
    public void ForwardSidecar_GetsOnlyTheLogOptions()
    {
        var forwarder = SidecarLayout.Forwarder.Find(Inject("pico.dev/forward: 5432=db", out _))!;

        Assert.Equal([null, "none", null, "debug"], Options(forwarder, "server-tls.ca", "http-proxy", "connections", "log.level"));
    }

    [Fact]
    public void ForwardAnnotation_WithoutLocalServers_IsRefused_AndThePodStillGetsItsAgent()
    {
        _options.HasLocalServers = false;

        var pod = Inject("pico.dev/forward: 5432=db", out var result);

        Assert.Equal("pico-agent", Assert.Single(pod.InitContainers).Name);
        Assert.Contains("server.enabled=false", Assert.Single(result.Problems), StringComparison.Ordinal);
    }

    [Fact]
    public void OptionsFile_ConfiguresAndPlacesTheAgentsOfAService()
    {
        var file = """
            agent:
              config: {log: {level: debug}, grace-period: 20m}
              node-selector: {example.com/pool: edge}
              priority-class-name: way-back
              tolerations: [{key: edge, value: true, effect: NoExecute, tolerationSeconds: 30}, {operator: Exists}]
            """u8;

        var pod = Deploy(OptionsFile.Read(ControllerSettings.Definitions, "controller.yaml", out var problems, file.ToArray()).Controller.Agent);

        Assert.Empty(problems);
        Assert.Equal(["debug", "20m"], Options(pod.Containers[0], "log.level", "grace-period"));
        Assert.Equal(1210, pod.TerminationGracePeriodSeconds);
        Assert.Equal("way-back", pod.PriorityClassName);
        Assert.Equal(new Dictionary<string, string> { ["kubernetes.io/os"] = "linux", ["example.com/pool"] = "edge" }, pod.NodeSelector);
        Assert.Equal(
            ["""{"effect":"NoExecute","key":"edge","tolerationSeconds":30,"value":"true"}""", """{"operator":"Exists"}"""],
            pod.Tolerations.Select(KubeJson.Serialize));
    }

    [Fact]
    public void PodLabels_ReachOnlyThePods_AndEveryLabelOfPicosIsReserved()
    {
        var endpoint = Manifests.Resource("serviceRef: {name: web, port: 80}");
        var template = new AgentTemplate { PodLabels = new Dictionary<string, string> { ["app.kubernetes.io/part-of"] = "shop" } };
        var plain = Gateway.Deployment(endpoint, 80, new());

        var labeled = Gateway.Deployment(endpoint, 80, template);

        Assert.Empty(ControllerOptionsRules.Check(new() { Agent = { PodLabels = template.PodLabels } }));
        Assert.True(labeled.Spec.Template.Metadata.Labels.Remove(new KeyValuePair<string, string>("app.kubernetes.io/part-of", "shop")));
        Assert.Equal(KubeJson.Serialize(plain), KubeJson.Serialize(labeled));
        Assert.All(plain.Spec.Template.Metadata.Labels, label => Assert.NotNull(AgentPlacement.CheckPodLabel(label.Key, label.Value)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("access: {token: true}")]
    public void PodAnnotations_ReachOnlyThePods_BesidePicosOwn(string fields)
    {
        var annotation = KeyValuePair.Create("traffic.sidecar.istio.io/excludeInboundPorts", "8004, 8005");
        var endpoint = Manifests.Resource($"serviceRef: {{name: web, port: 80}}, {fields}");
        var template = new AgentTemplate { PodAnnotations = new Dictionary<string, string>([annotation]) };
        var plain = Gateway.Deployment(endpoint, 80, new());
        plain.Spec.Template.Metadata.EnsureAnnotations();

        var annotated = Gateway.Deployment(endpoint, 80, template);

        Assert.Empty(ControllerOptionsRules.Check(new() { Agent = { PodAnnotations = template.PodAnnotations } }));
        Assert.True(annotated.Spec.Template.Metadata.Annotations.Remove(annotation));
        Assert.Equal(KubeJson.Serialize(plain), KubeJson.Serialize(annotated));
    }

    [Fact]
    public async Task Config_AsHelmWritesIt_IsAccepted_AndItsPasswordIsNotPrinted()
    {
        const string Config = $$"""{"connections":3,"name":null,"server-tls":{"insecure":true},"log.level":"warn","http-proxy":"{{Proxy}}"}""";

        var run = await CommandLine.RunAsync("controller", "--agent.server=wss://pico.example.test", $"--agent.config={Config}", "--print-config");

        Assert.Equal((0, ""), (run.ExitCode, run.Error));
        Assert.DoesNotContain("hunter2", run.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("config", $$"""{"httpProxy":"{{Proxy}}"}""", "httpProxy: unknown agent option; did you mean http-proxy?")]
    [InlineData("config", """{"http-proxy":"socks5://ann:hunter2@proxy"}""", "http-proxy: '(secret)' is not valid")]
    [InlineData("config", """{"log":{"level":"loud"}}""", "log.level: 'loud' is not valid")]
    [InlineData("config", """{"server":"ws://a"}""", "use injector.agent.server")]
    [InlineData("config", """{"endpoints":["a/80"]}""", "endpoints: cannot be set here")]
    [InlineData("config", """{"token":"hunter2"}""", "token: cannot be set here")]
    [InlineData("config", """{"server-tls":{"ca-file":"ca.pem"}}""", "--set-file")]
    [InlineData("config", """{"server-tls":{"ca":"ca.pem"}}""", "PEM certificates")]
    [InlineData("config", """{"server-tls":{"insecure":true}}""", "no server URL begins with wss://")]
    [InlineData("config", """{"reconnect":{"min-delay":"1h"}}""", "less than reconnect.min-delay")]
    [InlineData("config", """{"log":{"level":"warn"},"log.level":"info"}""", "unique keys")]
    [InlineData("config", "[]", "a JSON object")]
    [InlineData("node-selector", """{"pool":"a b"}""", "invalid value \"a b\" for pool")]
    [InlineData("pod-labels", """{"team":"a b"}""", "invalid value \"a b\" for team")]
    [InlineData("pod-labels", """{"pico.dev/agent":"sidecar"}""", "pico.dev/agent is reserved")]
    [InlineData("pod-labels", """{"app.kubernetes.io/name":"shop"}""", "app.kubernetes.io/name is reserved")]
    [InlineData("pod-labels", """{"pod-template-hash":"a"}""", "pod-template-hash is reserved")]
    [InlineData("pod-annotations", """{"pico.dev/endpoints.yaml":"a"}""", "pico.dev/endpoints.yaml is reserved")]
    [InlineData("pod-annotations", """{"a b":"c"}""", "invalid key \"a b\"")]
    [InlineData("priority-class-name", "Way Back", "a Kubernetes name")]
    [InlineData("tolerations", """[{"keys":"edge","operator":"Exists"}]""", "unknown field \"keys\"")]
    [InlineData("tolerations", """[{"key":"edge=true"}]""", "invalid key")]
    [InlineData("tolerations", """[{"key":"edge","effect":"noschedule"}]""", "invalid effect")]
    [InlineData("tolerations", """[{"key":"edge","operator":"Exists","value":"a"}]""", "value must be empty")]
    public async Task WrongOption_StopsTheController_WithItsNameAndNoSecret(string option, string value, string message)
    {
        var run = await CommandLine.RunAsync("controller", $"--agent.{option}={value}", "--print-config");

        Assert.Equal(2, run.ExitCode);
        Assert.Contains($"agent.{option}", run.Error, StringComparison.Ordinal);
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", run.Out + run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Map_OfAnyText_SurvivesFormattingAndParsing()
    {
        var type = new Pico.Options.Types.TextMapType("{}");
        Assert.All(Enumerable.Range(0, 200), seed =>
        {
            var random = new Random(seed);
            var (key, value) = (random.GetString("a.\"\\{}:,é\n", 6), random.GetString("a.\"\\{}:,é+\0", 12));

            Assert.True(type.TryParse(new JsonObject { ["group"] = new JsonObject { [key] = value } }.ToJsonString(), out var parsed));
            Assert.True(type.TryParse(type.Format(parsed), out var again));
            Assert.Equal(new($"group.{key}", value), Assert.Single(again));
            Assert.False(type.TryParse(type.Format(parsed)[..^random.Next(1, 20)], out _));
        });
    }

    private static List<string?> Options(V1Container container, params string[] names) =>
        [.. names.Select(name => container.Env.SingleOrDefault(variable => variable.Name == AgentOptionRules.Variable(name))?.Value)];

    private static V1PodSpec Deploy(AgentTemplate template, string fields = "") =>
        Gateway.Deployment(Manifests.Resource($"serviceRef: {{name: app, port: 80}}, {fields}"), 80, template).Spec.Template.Spec;

    private V1PodSpec Inject(string annotations, out InjectionResult result)
    {
        var pod = Manifests.Parse($"metadata: {{annotations: {{pico.dev/endpoints: web/80, {annotations} }} }}\nspec: {{containers: [{{name: app}}]}}");
        var injector = new PodInjector(_options.Agent, InjectionPolicy.Of(_options), ControllerVerb.AgentOptions, static () => "0123456789abcdef");
        result = injector.Inject(pod, "shop");
        return KubeJson.Deserialize<V1Pod>(Rfc6902.Apply(pod, result.Patch!).ToJsonString()).Spec;
    }
}
