using System.Text.Json.Nodes;

namespace Pico.ClusterTests.Charts;

/// <summary>Who may reach which port of which pod, by the rendered NetworkPolicies.</summary>
public sealed class NetworkPolicyTests
{
    public static IEnumerable<TheoryDataRow<string>> Versions { get; } = [.. ValueSets.Kubernetes.Select(k => new TheoryDataRow<string>(k))];

    public static IEnumerable<TheoryDataRow<string, string>> Values { get; } =
    [
        .. ValueSets.Names.Select(name => new TheoryDataRow<string, string>(name, "{}")),
        new(ValueSets.Default, "server: {ports: {proxy: 9000, upstream: 9001, gossip: 9002, admin: 65535}}"),
        new(ValueSets.Default, "controller: {ports: {webhook: 9443, admin: 9005}}"),
    ];

    [Theory]
    [MemberData(nameof(Values))]
    public async Task Policies_HaveThePortNumbersOfTheirPods_AndNoNamedPort(string set, string values)
    {
        var rendering = await Helm.RenderWithAsync(values, "--values", ValueSets.File(set), "--set", "networkPolicy.enabled=true");

        Assert.NotEmpty(rendering.Of("NetworkPolicy"));
        Assert.All(rendering.Of("NetworkPolicy"), policy => Assert.Equal(
            PodOf(rendering, policy).Ports.Select(p => (p.Number, p.Protocol)).Order(), Allowed(policy).Select(a => (a.Port, a.Protocol)).Order()));
    }

    [Fact]
    public async Task Policies_ByDefault_AreNone() => Assert.Empty((await Helm.RenderAsync(ValueSets.Default, "1.34.0")).Of("NetworkPolicy"));

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Policies_CoverEveryPortOfTheirPods_AndNoOther(string kubernetes)
    {
        var rendering = await Helm.RenderAsync(ValueSets.Everything, kubernetes);
        var policies = rendering.Of("NetworkPolicy").ToArray();

        Assert.Equal(["pico-controller", "pico-server"], policies.Select(p => p.Name).Order());
        Assert.All(policies, policy =>
        {
            var pod = PodOf(rendering, policy);
            Assert.Equal(policy.Name, pod.Owner.Name);
            Assert.Equal(["Ingress"], policy.Spec["policyTypes"]!.AsArray().Select(t => (string?)t));
            Assert.Equal(pod.Ports.Select(p => (p.Number, p.Protocol)).Order(), Allowed(policy).Select(a => (a.Port, a.Protocol)).Order());
        });
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Ports_AreOpenToThoseWhoUseThem_AndToNobodyElse(string kubernetes)
    {
        var rendering = await Helm.RenderAsync(ValueSets.Everything, kubernetes);
        var server = Assert.Single(rendering.Of("NetworkPolicy"), p => p.Name == "pico-server");
        var controller = Assert.Single(rendering.Of("NetworkPolicy"), p => p.Name == "pico-controller");
        var pods = rendering.Pods().ToDictionary(p => p.Owner.Name);
        var stranger = new Dictionary<string, string> { ["app"] = "stranger" };

        // From the release's namespace: servers to each other, the test to what it tests, the API server (and so everybody) to the webhook.
        Assert.Equal(["gossip", "gossip-udp", "upstream"], Open(server, pods["pico-server"].Labels));
        Assert.Equal(["admin", "proxy", "upstream"], Open(server, pods["pico-test-request"].Labels));
        Assert.Equal(["admin", "upstream"], Open(server, pods["pico-controller"].Labels));
        Assert.Equal(["upstream"], Open(server, stranger));
        Assert.Equal(["webhook"], Open(controller, stranger));
        // From the namespaces that the values name.
        Assert.Equal(["proxy", "upstream"], Open(server, stranger, @namespace: "ingress"));
        Assert.Equal(["admin", "upstream"], Open(server, stranger, @namespace: "monitoring"));
        Assert.Equal(["admin", "webhook"], Open(controller, stranger, @namespace: "monitoring"));

        IEnumerable<string> Open(KubeObject policy, IReadOnlyDictionary<string, string> from, string @namespace = Helm.Namespace) => Allowed(policy)
            .Where(rule => rule.From is null || rule.From.Any(peer => IsPeer(peer!, from, @namespace)))
            .Select(rule => pods[policy.Name].Ports.Single(port => port.Number == rule.Port && port.Protocol == rule.Protocol).Name)
            .Order();
    }

    private static PodTemplate PodOf(Rendering rendering, KubeObject policy) =>
        Assert.Single(SelectorTests.Selected(rendering, SelectorTests.Labels(policy.Spec["podSelector"])));

    private static IEnumerable<(int Port, string Protocol, JsonArray? From)> Allowed(KubeObject policy) =>
        policy.Spec["ingress"]!.AsArray().SelectMany(rule =>
            rule!["ports"]!.AsArray().Select(p => ((int)p!["port"]!, (string?)p["protocol"] ?? "TCP", rule["from"] as JsonArray)));

    // Without a namespaceSelector a peer is of the policy's own namespace; an empty selector means all.
    private static bool IsPeer(JsonNode peer, IReadOnlyDictionary<string, string> labels, string @namespace)
    {
        var names = new Dictionary<string, string> { ["kubernetes.io/metadata.name"] = @namespace };
        return (peer["namespaceSelector"] is { } ns ? Matches(ns, names) : @namespace == Helm.Namespace) && (peer["podSelector"] is not { } pod || Matches(pod, labels));

        static bool Matches(JsonNode selector, IReadOnlyDictionary<string, string> labels) =>
            KubeObject.Text(selector["matchLabels"]).All(s => labels.TryGetValue(s.Key, out var value) && value == s.Value);
    }
}
