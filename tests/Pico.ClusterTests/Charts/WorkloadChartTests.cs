namespace Pico.ClusterTests.Charts;

/// <summary>The chart with <c>server.enabled: false</c>, and the defaults for agents.</summary>
public sealed class WorkloadChartTests
{
    private const string Controller = "pico-controller";
    private const string Test = "pico-test-connection";

    private static readonly string[] WithoutServers = ["--set", "server.enabled=false,injector.agent.server=wss://agents.example.com"];

    [Fact]
    public async Task Chart_WithoutServers_RendersNothingThatNeedsThem()
    {
        const string More = "{gke: {enabled: true}, server: {tls: {upstreamIssuerRef: {name: a}}}, signUp: {serviceAccounts: [{name: a, namespace: b}]}}";
        const string NoAuth =
            "--set=auth.issuers=null,auth.serviceAccounts.policy=open,auth.agents.keysSecret=,auth.clients.keysSecret=,auth.operators.keysSecret=";

        var rendering = await Helm.RenderWithAsync(More, ["--values", ValueSets.File(ValueSets.Everything), NoAuth, .. WithoutServers]);

        Assert.DoesNotContain(rendering.Objects, o => o.Labels.GetValueOrDefault("pico.dev/component") == "server" || o.Name == "pico-signup");
        Assert.Equal(["pico-cleanup", Controller, Test], rendering.Pods().Select(pod => pod.Owner.Name).Order());
        Assert.Equal(["pico-agent", Controller], rendering.Of("PodMonitor").Select(monitor => monitor.Name).Order());
        Assert.Equal(Controller, Assert.Single(rendering.Of("ServiceMonitor")).Name);
        Assert.Equal(Controller, Assert.Single(rendering.Of("NetworkPolicy")).Name);
        Assert.Equal("false", rendering.Option(Controller, "local-servers"));
        Assert.All(rendering.Arguments(Controller), argument => Assert.DoesNotMatch(@"^--(remote|gossip-key|agent\.(proxy|client))", argument));

        var alerts = rendering.Get("PrometheusRule", "pico-alerts").Spec["groups"]![0]!["rules"]!.AsArray().Select(rule => $"{rule!["alert"]}").ToArray();
        Assert.Contains("PicoAgentNotConnected", alerts);
        Assert.Contains("PicoControllerNoLeader", alerts);
        Assert.DoesNotContain("PicoNoServer", alerts);
    }

    /// <summary><c>helm upgrade --reuse-values</c> leaves out the values that the installed chart did not have.</summary>
    [Fact]
    public async Task Chart_WithTheValuesMissing_RendersTheDefaults()
    {
        var defaults = await Helm.RenderAsync(ValueSets.Default, ValueSets.Kubernetes[^1]);

        var rendering = await Helm.RenderWithAsync("""
            server: {enabled: null}
            injector: {agent: {config: null, tolerations: null, nodeSelector: null, priorityClassName: null, podLabels: null, podAnnotations: null}}
            networkPolicy: {egress: null}
            """);

        Assert.Equal(defaults.Objects.Select(o => o.Json.ToJsonString()), rendering.Objects.Select(o => o.Json.ToJsonString()));
        Assert.All(
            rendering.Arguments(Controller), argument => Assert.DoesNotMatch(@"^--(local-servers|agent\.(config|tolerations|node-|priority-|pod-))", argument));
    }

    [Theory]
    [InlineData("server: {enabled: false}", "injector.agent.server is required")]
    [InlineData("{server: {enabled: false}, controller: {enabled: false}}", "nothing would run")]
    [InlineData("server: {enabled: 'no'}", "boolean")]
    [InlineData("injector: {agent: {podLabels: {pico.dev/agent: sidecar}}}", "pico.dev/agent, which is reserved")]
    [InlineData("injector: {agent: {podLabels: {pod-template-hash: a}}}", "pod-template-hash, which is reserved")]
    [InlineData("injector: {agent: {podAnnotations: {pico.dev/endpoints.yaml: a}}}", "pico.dev/endpoints.yaml, which is reserved")]
    [InlineData("clusterName: edge", "clusterName is only for a workload cluster")]
    [InlineData("{clusterName: $(NODE), server: {enabled: false}, injector: {agent: {server: 'wss://a'}}}", "clusterName")]
    [InlineData("{clusterName: a2345678901234567890123456789012345678901234567890123456789012, server: {enabled: false}}", "61")]
    public async Task Chart_WithUnusableValues_FailsWithTheCause(string values, string cause)
    {
        var result = await Helm.TryAsync(values);

        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains(cause, result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ClusterName_ReachesTheController_OnlyIfItIsSet()
    {
        var named = await Helm.RenderWithAsync("clusterName: store-17", WithoutServers);
        var unnamed = await Helm.RenderWithAsync("clusterName: null", WithoutServers);

        Assert.Equal("store-17", named.Option(Controller, "cluster-name"));
        Assert.All(unnamed.Arguments(Controller), argument => Assert.DoesNotMatch("^--cluster-name", argument));
    }

    [Fact]
    public async Task AgentPriorityAndLabels_ReachTheController_AsText()
    {
        var rendering = await Helm.RenderWithAsync("injector: {agent: {priorityClassName: way-back, podLabels: {cost-center: 1042}}}", WithoutServers);

        Assert.Equal("way-back", rendering.Option(Controller, "agent.priority-class-name"));
        Assert.Equal("""{"cost-center":"1042"}""", rendering.Option(Controller, "agent.pod-labels"));
    }

    [Fact]
    public async Task AgentAnnotations_ReachTheController_AsText_EscapedForTheKubelet()
    {
        var rendering = await Helm.RenderWithAsync("injector: {agent: {podAnnotations: {a.example.com/port: 8004, b: $(B)}}}", WithoutServers);

        Assert.Equal("""{"a.example.com/port":"8004","b":"$$(B)"}""", rendering.Option(Controller, "agent.pod-annotations"));
    }

    [Fact]
    public async Task AgentConfig_ReachesTheControllerAndTheTest_EscapedForTheKubelet()
    {
        const string Values = """injector: {agent: {config: {name: "$(A)$$", connections: 3, server-tls: {ca: "a\nb"}, server-tls.insecure: false}}}""";

        var rendering = await Helm.RenderWithAsync(Values, WithoutServers);

        Assert.Equal(
            """{"connections":3,"name":"$$(A)$$$$","server-tls":{"ca":"a\nb"},"server-tls.insecure":false}""", rendering.Option(Controller, "agent.config"));
        Assert.Equal("$$(A)$$$$", rendering.Variable(Test, "PICO_NAME"));
        Assert.Equal("3", rendering.Variable(Test, "PICO_CONNECTIONS"));
        Assert.Equal("a\nb", rendering.Variable(Test, "PICO_SERVER_TLS_CA"));
        Assert.Equal("false", rendering.Variable(Test, "PICO_SERVER_TLS_INSECURE"));
    }

    [Theory]
    [InlineData("wss://pico-upstream.example.com", "http://proxy:3128", "pico")]
    [InlineData("ws://pico-upstream.pico.svc:8001", "none", null)]
    public async Task HelmTest_GetsOnlyTheOptionsThatApplyToItsServer(string server, string proxy, string? serverName)
    {
        const string Values = "injector: {agent: {config: {http-proxy: 'http://proxy:3128 ', server-tls: {server-name: pico}}}}";

        var rendering = await Helm.RenderWithAsync(Values, [.. WithoutServers, "--set", $"injector.agent.server={server}"]);

        Assert.Equal(proxy, rendering.Variable(Test, "PICO_HTTP_PROXY"));
        Assert.Equal(serverName, rendering.Variable(Test, "PICO_SERVER_TLS_SERVER_NAME"));
    }

    [Theory]
    [InlineData("injector.agent.config.http-proxy=http://ann:hunter2@proxy:3128", "can see the password")]
    [InlineData("injector.agent.server=ws://agents.example.com", "unencrypted")]
    public async Task Notes_WithoutServers_WarnOfUnsafeValues_AndNameNoLocalServer(string value, string warning)
    {
        var notes = Helm.Unwrapped(await Helm.NotesAsync("{}", [.. WithoutServers, "--set", value]));

        Assert.Contains(warning, notes, StringComparison.Ordinal);
        Assert.DoesNotMatch("hunter2|port-forward|Every pod", notes);
    }
}
