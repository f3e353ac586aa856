using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Workload;

/// <summary>Which <c>spec.endpoints</c> of a PicoWorkloadCluster the API server admits, and where a PicoEndpoint may have <c>$(CLUSTER_NAME)</c>.</summary>
public sealed class ItemRulesTests(PicoRelease pico)
{
    private const string Private = "endpoints: [{name: db, namespace: shop}]";
    private const string WouldBePublic = "would become public without the item";

    [Fact]
    public async Task Item_WithAMistake_IsRefusedWithTheCause()
    {
        (string Name, string Spec, string Message)[] cases =
        [
            ("edge", "endpoints: [{name: db}]", "endpoints[0].namespace: Required value"),
            ("edge", "endpoints: [{name: my-db, namespace: shop}]", "without hyphens"),
            ("edge", "endpoints: [{name: db, namespace: '*'}]", "endpoints[0].namespace"),
            ("edge", "endpoints: [{name: db, namespace: a}, {name: db, namespace: b}]", "Duplicate value"),
            ("edge", "endpoints: [{name: db, namespace: shop, clients: [sync]}]", "clients[0]"),
            ("edge", "endpoints: [{name: db, namespace: shop, clients: ['*/*']}]", "clients[0]"),
            ("edge", "endpoints: [{name: db, namespace: shop, port: 5432}]", "unknown field \"spec.endpoints[0].port\""),
            ("edge.example", Private, "must not contain a dot"),
            (new string('a', 61), Private, "at most 63 characters"),
            ("edge", $"{Private}, namespaces: {{shop: [catalog, 'edge-*']}}", WouldBePublic),
            ("edge", $"{Private}, namespaces: {{shop: [edge-db]}}", WouldBePublic),
            ("edge", $"{Private}, namespaces: {{'*': ['*']}}", WouldBePublic),
        ];
        await pico.EnsureInstalledAsync();

        var refusals = (await ApplyAsync(cases.Select(c => (c.Name, c.Spec)))).Error.Split("Error from server")[1..];

        Assert.Equal(cases.Length, refusals.Length);
        Assert.All(cases.Zip(refusals), pair =>
        {
            Assert.Contains(pair.First.Message, pair.Second, StringComparison.Ordinal);
            Assert.DoesNotContain("evaluating rule", pair.Second, StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task Item_AtTheEdgeOfEachRule_IsAdmitted()
    {
        var most = string.Join(", ", Enumerable.Range(0, 64).Select(i => $"{{name: e{i}, namespace: shop, clients: ['ops/*', jobs/a.b]}}"));
        var rules = string.Join(", ", Enumerable.Range(0, 20).Select(i => $"shared-{i}"));
        await pico.EnsureInstalledAsync();

        (await ApplyAsync([
            (new string('a', 60), Private),
            ("edge.example", "endpoints: []"),
            ("edge", $"endpoints: [{most}], namespaces: {{shop: [{rules}]}}"),
            ("edge", "endpoints: [{name: db, namespace: shop, public: true}], namespaces: {shop: ['edge-*']}"),
            ("edge", $"{Private}, namespaces: {{shop: [edge-d, edge-db2, 'edge-db-*'], other: ['edge-*']}}"),
            ("edge", $"{Private}, namespaces: {{shop: [], '*': ['*']}}"),
        ])).Succeeded();
    }

    [Theory]
    [InlineData("$(CLUSTER_NAME)-web", true)]
    [InlineData("$(CLUSTER_NAME)", false)]
    [InlineData("web-$(CLUSTER_NAME)", false)]
    public async Task PicoEndpoint_MayHaveTheClustersName_OnlyAsAPrefix(string id, bool isAdmitted)
    {
        await pico.EnsureInstalledAsync();

        var result = await pico.Kubectl.TryApplyAsync(Kubectl.DryRunNamespace, Manifests.Endpoint("web", id, "web"), "--dry-run=server");

        Assert.Equal(isAdmitted, result.ExitCode == 0);
        Assert.Equal(isAdmitted, !result.Error.Contains(@"should match '^(\$\(CLUSTER_NAME\)-)?", StringComparison.Ordinal));
    }

    private Task<CommandResult> ApplyAsync(IEnumerable<(string Name, string Spec)> resources) => pico.Kubectl.TryApplyAsync(
        Kubectl.DryRunNamespace,
        string.Join("\n---\n", resources.Select(r => ClusterKey.Resource(r.Name, $"issuer: a, jwksUrl: 'https://example.com/keys', {r.Spec}"))),
        "--dry-run=server");
}
