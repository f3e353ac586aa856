using System.Text.Json.Nodes;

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
        var pod = (await RenderAsync($"server: {server}")).Pods().Single(pod => pod.Owner.Name == "pico-server");

        var container = pod.Containers.Single();
        Assert.Equal(seconds, (int?)pod.Spec["terminationGracePeriodSeconds"]);
        Assert.Equal(option, Variable(container, "PICO_SESSION_GRACE_PERIOD"));
        Assert.Equal(option is null ? null : 75, (int?)container["livenessProbe"]!["terminationGracePeriodSeconds"]);
    }

    [Theory]
    [InlineData("server: {sessionGracePeriod: 25h}", "at most 24h")]
    [InlineData("{server: {sessionGracePeriod: 1h}, cluster: {kubernetesDiscovery: false}, auth: {serviceAccounts: {enabled: false}}}", "Kubernetes API")]
    [InlineData("server: {sessionGracePeriod: 1h, config: {proxy: {auth: {revoked-file: /mine}}}}", "renews no file")]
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
        var rendering = await RenderAsync($"server: {{tls: {{upstreamSecret: agents-tls, upstreamServerName: a.example.com, proxySecret: {proxySecret} }} }}");

        Assert.Contains("--agent.server-name=a.example.com", Arguments("pico-controller"));
        Assert.Contains("--server-tls.server-name=a.example.com", Arguments("pico-test-request"));
        Assert.Equal(hasOwnName, Arguments("pico-test-request").Contains("--proxy-server-name=pico-proxy.pico.svc.cluster.local"));

        IEnumerable<string> Arguments(string owner) =>
            rendering.Pods().Single(pod => pod.Owner.Name == owner).Containers.Single()["args"]!.AsArray().Select(argument => $"{argument}");
    }

    [Theory]
    [InlineData("{}", true, true)]
    [InlineData("networkPolicy: {enabled: true}", true, false)]
    [InlineData("auth: {operators: {keysSecret: keys, jwksEntry: jwks.json}}", true, false)]
    [InlineData("networkPolicy: {enabled: true, remoteFrom: [{podSelector: {}}]}", false, false, true)]
    [InlineData("networkPolicy: {enabled: true, remoteFrom: [{podSelector: {}}], proxyFrom: [{podSelector: {}}]}", false, false)]
    [InlineData("server: {servicePorts: ''}", false, true)]
    public async Task Notes_SayWhatEveryPodCanReach(string values, bool customers, bool admin, bool proxy = false)
    {
        using var folder = new IntegrationTests.Fixtures.TempFolder();

        var notes = (await Helm.RunAsync("install", Helm.Release, Helm.Chart, "--dry-run=client", "--values", folder.Write("values.yaml", values))).Succeeded();

        Assert.Equal(customers, notes.Text.Contains("Every pod of this cluster can reach the Services of your customers", StringComparison.Ordinal));
        Assert.Equal(proxy, notes.Text.Contains("Every pod of this cluster can still use the proxy port", StringComparison.Ordinal));
        Assert.Equal(admin, notes.Text.Contains("Every pod of this cluster can read the admin port", StringComparison.Ordinal));
    }

    private static async Task<Rendering> RenderAsync(string values) =>
        Rendering.Parse((await Helm.TryAsync(values, "--set", "hooks=always", "--kube-version", "1.34.0")).Succeeded().Text);

    private static string? Variable(JsonNode container, string name) =>
        (string?)container["env"]!.AsArray().SingleOrDefault(variable => (string?)variable!["name"] == name)?["value"];
}
