namespace Pico.ClusterTests.Charts;

/// <summary>What the chart gives servers and controllers for pods that reach a customer by their ServiceAccount.</summary>
public sealed class ClientChartTests
{
    private const string Variable = "PICO_PROXY_CLIENT_AUDIENCE";

    [Theory]
    [InlineData("{}", "pico", "pico-clients.pico.pico")]
    [InlineData("{}", "staging", "pico-clients.staging.pico")]
    [InlineData("injector: {enabled: false}", "pico", "pico-clients.pico.pico")]
    [InlineData("auth: {serviceAccounts: {enabled: false}}", "pico", null)]
    public async Task Audience_NamesTheRelease_AndIsTheSameForServerAndController(string values, string @namespace, string? audience)
    {
        var rendering = await Helm.RenderWithAsync(values, "--namespace", @namespace);

        Assert.Equal(audience, rendering.Variable("pico-server", Variable));
        Assert.Equal(audience, rendering.Option("pico-controller", "agent.client-audience"));
    }

    [Fact]
    public async Task Audiences_OfTwoReleasesInOneNamespace_Differ() => Assert.Equal(
        "pico-clients.pico.second", (await Helm.RenderWithAsync("fullnameOverride: second")).Variable("second-server", Variable));

    /// <summary>Stored values may have only that name for a public certificate.</summary>
    [Fact]
    public async Task Sidecars_WithoutAProxyServerName_ExpectTheNameOfTheTests() => Assert.Equal(
        "p.example.com",
        (await Helm.RenderWithAsync("{server: {tls: {proxySecret: p}}, tests: {serverName: p.example.com}}")).Option("pico-controller", "agent.proxy-name"));

    [Theory]
    [InlineData("upstreamSecret: a, upstreamServerName: a.example.com", false, null)]
    [InlineData("proxySecret: p", true, null)]
    [InlineData("proxySecret: p, proxyServerName: p.example.com", true, "p.example.com")]
    [InlineData("proxySecret: a, upstreamSecret: a, upstreamServerName: a.example.com", true, "a.example.com")]
    [InlineData("proxySecret: p, upstreamSecret: a, upstreamServerName: a.example.com", true, null)]
    public async Task Sidecars_DialTheProxyService_AndExpectWhatHelmTestExpects(string tls, bool hasTls, string? name)
    {
        const string Host = "pico-proxy.pico.svc.cluster.local";

        var rendering = await Helm.RenderWithAsync($$"""
            server: {tls: { {{tls}} }, services: {proxy: {port: 443} } }
            injector: {agent: {serverCa: configmap/pico-ca} }
            """);

        Assert.Equal($"{(hasTls ? "wss" : "ws")}://{Host}:443", rendering.Option("pico-controller", "agent.proxy-url"));
        Assert.Equal(hasTls ? "configmap/pico-ca" : null, rendering.Option("pico-controller", "agent.proxy-ca"));
        Assert.Equal(name, rendering.Option("pico-controller", "agent.proxy-name"));
        Assert.Equal(tls.Contains("upstreamSecret", StringComparison.Ordinal), rendering.Option("pico-controller", "agent.server-ca") is not null);
        var tested = rendering.Option("pico-test-request", "proxy-server-name") ?? rendering.Option("pico-test-request", "server-tls.server-name");
        if (hasTls)
            Assert.Equal(name ?? Host, tested ?? Host);
    }
}
