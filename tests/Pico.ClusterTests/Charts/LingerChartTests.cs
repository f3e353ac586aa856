using System.Globalization;

namespace Pico.ClusterTests.Charts;

/// <summary>The values for lingering servers, for a TCP balancer, and for closing the fleet to other pods.</summary>
public sealed class LingerChartTests
{
    [Theory]
    [InlineData("{}", 75, null)]
    [InlineData("{sessionGracePeriod: null, upstream: null}", 75, null)] // as after helm upgrade --reuse-values
    [InlineData("{sessionGracePeriod: '0'}", 75, null)]
    [InlineData("{sessionGracePeriod: 30s}", 75, "30s")]
    [InlineData("{sessionGracePeriod: 1h30m}", 5415, "1h30m")]
    public async Task Kubelet_WaitsForALingeringServer_ButNotForOneThatFailsAProbe(string server, int seconds, string? option)
    {
        var rendering = await Helm.RenderWithAsync($"server: {server}");

        var pod = rendering.Pods().Single(pod => pod.Owner.Name == "pico-server");
        var container = pod.Containers.Single();
        Assert.Equal(seconds, (int?)pod.Spec["terminationGracePeriodSeconds"]);
        Assert.Equal(option, rendering.Variable("pico-server", "PICO_SESSION_GRACE_PERIOD"));
        Assert.Equal(option is null ? null : 75, (int?)container["livenessProbe"]!["terminationGracePeriodSeconds"]);
    }

    /// <summary>Google takes a draining time-out of up to 3600 s.</summary>
    [Theory]
    [InlineData("", 75)]
    [InlineData("30m", 1815)]
    [InlineData("2h", 3600)]
    public async Task GooglesBalancers_KeepConnections_ForAsLongAsTheServerMayLinger(string linger, int seconds)
    {
        var rendering = await Helm.RenderWithAsync(
            "gke: {enabled: true}", "--values", ValueSets.File(ValueSets.Everything), "--set", $"server.sessionGracePeriod={linger}");

        var backends = rendering.Of("BackendConfig").Select(config => config.Spec).Concat(rendering.Of("GCPBackendPolicy").Select(p => p.Spec["default"]!));
        Assert.Equal([seconds, seconds, seconds, seconds], backends.Select(backend => (int)backend["connectionDraining"]!["drainingTimeoutSec"]!));
    }

    /// <summary>AWS takes a deregistration delay of up to 3600 s, and a draining interval only where it does not end connections.</summary>
    [Fact]
    public async Task AmazonsBalancers_KeepConnections_ForAsLongAsTheServerMayLinger()
    {
        var rendering = await Helm.RenderWithAsync(
            "{server: {sessionGracePeriod: 14m}, ingress: {upstream: {enabled: true, hosts: [a.example.com]}}}", "--values", ValueSets.File("eks"));

        var stays = (int)rendering.Get("Deployment", "pico-server").Spec["template"]!["spec"]!["terminationGracePeriodSeconds"]!;
        var network = Attributes(rendering.Get("Service", "pico-proxy"), "service.beta.kubernetes.io/aws-load-balancer-target-group-attributes");
        var application = Attributes(rendering.Get("Ingress", "pico-upstream"), "alb.ingress.kubernetes.io/target-group-attributes");
        Assert.Equal("false", network["target_health_state.unhealthy.connection_termination.enabled"]);
        string[] waits =
        [
            network["target_health_state.unhealthy.draining_interval_seconds"],
            network["deregistration_delay.timeout_seconds"],
            application["deregistration_delay.timeout_seconds"],
        ];
        Assert.All(waits, wait => Assert.InRange(int.Parse(wait, CultureInfo.InvariantCulture), stays, 3600));

        static Dictionary<string, string> Attributes(KubeObject owner, string annotation) =>
            $"{owner.Json["metadata"]!["annotations"]![annotation]}".Split(',').Select(pair => pair.Split('=')).ToDictionary(pair => pair[0], pair => pair[1]);
    }

    [Theory]
    [InlineData("server: {sessionGracePeriod: 25h}", "at most 24h")]
    [InlineData("{server: {sessionGracePeriod: 1h}, cluster: {kubernetesDiscovery: false}, auth: {serviceAccounts: {enabled: false}}}", "Kubernetes API")]
    [InlineData("server: {sessionGracePeriod: 1h, config: {proxy: {auth: {revoked-file: /mine}}}}", "does not update files")]
    [InlineData("server: {config: {session-grace-period: 1h}}", "set server.sessionGracePeriod")]
    [InlineData("server: {tls: {upstreamServerName: agents.example.com}}", "set server.tls.upstreamSecret")]
    [InlineData("server: {upstream: {proxyProtocol: true}}", "server.upstream.trustedProxies")]
    [InlineData("networkPolicy: {remoteFrom: [{podSelector: {}}]}", "set networkPolicy.enabled")]
    public async Task Values_ThatWouldNotWork_AreRefusedWithWhatToDo(string values, string advice)
    {
        var render = await Helm.TryAsync(values);

        Assert.NotEqual(0, render.ExitCode);
        Assert.Contains(advice, render.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("''", false)]
    [InlineData("agents-tls", false)]
    [InlineData("proxy-tls", true)]
    public async Task PublicName_IsExpectedBySidecarsAndHelmTest_ButNotOfAnotherCertificate(string proxySecret, bool hasOwnName)
    {
        var rendering = await Helm.RenderWithAsync(
            $"server: {{tls: {{upstreamSecret: agents-tls, upstreamServerName: a.example.com, proxySecret: {proxySecret} }} }}");

        Assert.Contains("--agent.server-name=a.example.com", rendering.Arguments("pico-controller"));
        Assert.Contains("--server-tls.server-name=a.example.com", rendering.Arguments("pico-test-request"));
        Assert.Equal(hasOwnName, rendering.Arguments("pico-test-request").Contains("--proxy-server-name=pico-proxy.pico.svc.cluster.local"));
    }
}
