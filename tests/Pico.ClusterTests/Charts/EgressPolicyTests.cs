using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Charts;

/// <summary>What the release's pods may connect to with <c>networkPolicy.egress</c>.</summary>
public sealed class EgressPolicyTests
{
    private const string Workload = "server: {enabled: false}\n";

    private static readonly string[] Enabled = ["--set", "networkPolicy.egress.enabled=true"];

    [Theory]
    [InlineData("{}")]
    [InlineData(Workload + "injector: {agent: {server: 'wss://agents.example.com'}}")]
    public async Task EveryPod_HasAnEgressPolicyWhenItRuns_AndNoIngressPolicy(string values)
    {
        var rendering = await Helm.RenderWithAsync(values, [.. Enabled, "--set-json", """networkPolicy.egress.extra=[{"ports": [{"port": 8443}]}]"""]);

        Assert.Contains(rendering.Pods(), pod => pod.Owner.Hook == "post-delete");
        Assert.All(rendering.Pods(), pod =>
        {
            var hook = pod.Owner.Hook == "post-delete" ? "post-delete" : "";
            var policy = Assert.Single(rendering.Of("NetworkPolicy"), p => p.Hook == hook);
            Assert.True(KubeObject.Selects(SelectorTests.Labels(policy.Spec["podSelector"]), pod.Labels));
            Assert.Equal("""["Egress"]""", policy.Spec["policyTypes"]!.ToJsonString());
            Assert.Equal([53, 443, 5353, 6443, 8443], OpenPorts(policy, "TCP"));
            Assert.Equal([53, 5353], OpenPorts(policy, "UDP"));
        });
    }

    [Theory]
    [InlineData("auth: {issuers: [{name: a, jwksUrl: 'https://[2001:db8::1]:9443/keys:1', issuer: 'http://a:2', local: true}]}", 9443)]
    [InlineData("server: {config: {proxy: {auth: {jwks-url: 'http://keys/a', audience: 'http://a:2'}}}}", 80)]
    [InlineData("server: {extraEnv: [{name: OTEL_EXPORTER_OTLP_ENDPOINT, value: 'http://collector:4317'}, {name: NO_PROXY, value: 'a:2'}]}", 4317)]
    [InlineData("controller: {extraEnv: [{name: https_proxy, value: 'proxy:3128'}, {name: ALL_PROXY, valueFrom: {secretKeyRef: {key: a}}}]}", 3128)]
    [InlineData(Workload + "injector: {agent: {server: 'wss://a, wss://b:30443'}}", 30443)]
    [InlineData(Workload + "injector: {agent: {server: 'wss://a', config: {http-proxy: 'http://ann:1@proxy:3128'}}}", 3128)]
    public async Task UrlThatAPodConnectsTo_OpensItsPort_AndNoOther(string values, int port)
    {
        var rendering = await Helm.RenderWithAsync(values, Enabled);

        Assert.Equal([port], OpenPorts(rendering.Get("NetworkPolicy", "pico-egress"), "TCP").Except([53, 443, 5353, 6443]));
    }

    [Theory]
    [InlineData("{ports: [{port: https}]}", "integer")]
    [InlineData("{too: [{podSelector: {}}]}", "too")]
    [InlineData("{to: [{podSelector: {matchLabel: {a: b}}}]}", "matchLabel")]
    public async Task ExtraRule_ThatWouldAllowMoreThanItSays_IsRefused(string rule, string cause)
    {
        var result = await Helm.TryAsync($"networkPolicy: {{egress: {{extra: [{rule}]}}}}", Enabled);

        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains(cause, result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ValueSets.Default)]
    [InlineData(ValueSets.Everything)]
    [InlineData(ValueSets.Workload)]
    public async Task ValuesOfTheLastRelease_RenderTheSamePolicies(string set)
    {
        using var folder = new TempFolder();
        var chart = await Helm.ExportReleasedAsync(folder);
        var file = $"{LastRelease.Commit}:{Path.GetRelativePath(Repository.Root, ValueSets.File(set))}";
        var values = folder.Write("values.yaml", (await Command.RunAsync(Tool.Git, "-C", Repository.Root, "show", file)).Succeeded().Text);

        var before = await RenderAsync(chart);

        Assert.NotEmpty(before);
        Assert.Equal(before, await RenderAsync(Helm.Chart));

        async Task<string[]> RenderAsync(string from)
        {
            var result = await Helm.RunAsync("template", Helm.Release, from, "--values", values, "--set", "hooks=always,networkPolicy.enabled=true");
            return [.. Rendering.Parse(result.Succeeded().Text).Of("NetworkPolicy").Select(policy => $"{policy.Name} {policy.Spec.ToJsonString()}")];
        }
    }

    /// <summary>Amazon's VPC CNI adds a Service's address to a rule only if the rule's selector matches that of the Service.</summary>
    [Theory]
    [InlineData("pico-agents", "pico-upstream")]
    [InlineData("pico-forward-sidecars", "pico-proxy")]
    public async Task ExamplePolicy_SelectsTheServers_ByLabelsOfTheirServicesSelector(string policy, string service)
    {
        var selector = KubeObject.Text((await Helm.RenderWithAsync("{}")).Get("Service", service).Spec["selector"]);

        var rule = Assert.Single((await ReadExampleAsync(policy)).Spec["egress"]!.AsArray(), each => each!["to"] is not null);

        Assert.True(KubeObject.Selects(SelectorTests.Labels(Assert.Single(rule!["to"]!.AsArray())!["podSelector"]), selector));
    }

    [Fact]
    public async Task ExamplePolicy_LetsAgentsFollowTheServersToANewAddress_OnlyOnTheirPorts()
    {
        var policy = await ReadExampleAsync("pico-agents");

        Assert.Equal([53, 443, 5353, 30443], OpenPorts(policy, "TCP"));
    }

    private static async Task<KubeObject> ReadExampleAsync(string policy) =>
        Rendering.Parse(await File.ReadAllTextAsync(DefaultDeny.Example)).Get("NetworkPolicy", policy);

    /// <summary>The ports that are allowed at any address.</summary>
    private static int[] OpenPorts(KubeObject policy, string protocol) =>
    [
        .. policy.Spec["egress"]!.AsArray().Where(rule => rule!["to"] is null).SelectMany(rule => (JsonArray)rule!["ports"]!)
            .Where(port => ((string?)port!["protocol"] ?? "TCP") == protocol).Select(port => (int)port!["port"]!).Order(),
    ];
}
