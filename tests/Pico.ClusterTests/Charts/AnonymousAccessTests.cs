namespace Pico.ClusterTests.Charts;

/// <summary>Pods can have public addresses, so the chart lets all addresses use the ports that it does not publish.</summary>
public sealed class AnonymousAccessTests
{
    private static readonly string[] Ports = ["proxy", "upstream", "admin"];

    [Theory]
    [InlineData("{}", "proxy upstream admin")]
    [InlineData("server: {services: {upstream: {type: LoadBalancer}}}", "proxy admin")]
    [InlineData("server: {services: {proxy: {type: NodePort}}}", "upstream admin")]
    [InlineData("ingress: {upstream: {enabled: true, hosts: [agents.example.com]}}", "proxy admin")]
    [InlineData("gateway: {proxy: {enabled: true, parentRefs: [{name: public}]}}", "upstream admin")]
    [InlineData("server: {config: {admin: {allow-unauthenticated-from: [203.0.113.0/24]}}}", "proxy upstream")]
    [InlineData("server: {extraEnv: [{name: PICO_ADMIN_ALLOW_UNAUTHENTICATED_FROM, value: 203.0.113.7}]}", "proxy upstream")]
    public async Task Port_IsOpenToAllAddresses_UnlessItIsPublishedOrTheValuesChoose(string values, string open)
    {
        var rendering = await Helm.RenderWithAsync(values);

        Assert.Equal(
            open.Split(' '),
            Ports.Where(port => rendering.Variable("pico-server", $"PICO_{port.ToUpperInvariant()}_ALLOW_UNAUTHENTICATED_FROM") == "0.0.0.0/0,::/0"));
    }

    [Theory]
    [InlineData("{}", "")]
    [InlineData("{requireEndpoints: false}", "require-endpoints: false")]
    [InlineData("{requireEndpoints: true}", "require-endpoints: true")]
    public async Task RequireEndpoints_IsPassedOn_AlsoIfItIsFalse(string clients, string expected)
    {
        var rendering = await Helm.RenderWithAsync($"auth: {{clients: {clients}}}", "--set", "auth.clients.keysSecret=keys,auth.clients.jwksEntry=jwks.json");

        var lines = $"{rendering.Get("ConfigMap", "pico-server").Json["data"]!["server.yaml"]}".Split('\n', StringSplitOptions.TrimEntries);
        Assert.Equal(expected, string.Concat(lines.Where(line => line.StartsWith("require-endpoints", StringComparison.Ordinal))));
    }
}
