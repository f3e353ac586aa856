namespace Pico.ClusterTests.Charts;

/// <summary>What the chart gives the servers for workload clusters, whether they are resources or entries of <c>auth.issuers</c>.</summary>
public sealed class IssuerChartTests
{
    [Theory]
    [InlineData("configMap", "namespaces: {shop: [a]}", true)]
    [InlineData("secret", "namespaces: {shop: [a]}", true)]
    [InlineData("configMap", "local: true", false)]
    [InlineData("secret", "namespaces: {}", false)]
    public async Task Keys_AreAnOptionalVolume_OnlyForAWorkloadCluster(string source, string fields, bool isOptional)
    {
        var rendering = await Helm.RenderWithAsync($"auth: {{issuers: [{{name: eu, {source}: keys, {fields} }}]}}");

        var volumes = rendering.Pods().Single(pod => pod.Owner.Name == "pico-server").Spec["volumes"]!.AsArray();
        Assert.Equal(isOptional, (bool?)volumes.Single(volume => (string?)volume!["name"] == "issuer-eu")![source]!["optional"] ?? false);
    }

    [Theory]
    [InlineData("true", 999)]
    [InlineData("false", 1000)]
    public async Task Issuers_BeyondTheServersLimit_AreRefused(string hasServiceAccounts, int limit)
    {
        (await Helm.TryAsync(Values(limit))).Succeeded();
        Assert.Contains($"the limit is {limit}", (await Helm.TryAsync(Values(limit + 1))).Error, StringComparison.Ordinal);

        string Values(int count)
        {
            var issuers = Enumerable.Range(0, count).Select(number => $"{{name: store-{number}, configMap: keys}}");
            return $"auth: {{serviceAccounts: {{enabled: {hasServiceAccounts}}}, issuers: [{string.Join(", ", issuers)}]}}";
        }
    }

    [Theory]
    [InlineData("controller: {enabled: false}\ncluster: {gossipKey: {existingSecret: keys}}")]
    [InlineData("server: {servicePorts: ''}")]
    public async Task Servers_MayWatchTheResources_WithoutControllerOrCustomers(string values)
    {
        var role = (await Helm.RenderWithAsync(values)).Get("Role", "pico-server-access");

        Assert.Contains("picoworkloadclusters", role.Json.ToJsonString(), StringComparison.Ordinal);
    }
}
