using System.Text.RegularExpressions;

namespace Pico.ClusterTests.Charts;

/// <summary>The chart publishes the proxy port only at hosts whose meaning the values state.</summary>
public sealed class PublishedHostTests
{
    private const string ClientTokens = "--set=auth.clients.keysSecret=keys,auth.clients.jwksEntry=jwks.json";
    private const string BaseDomain = "server.config.proxy.base-domain", OwnHosts = "server.config.own-hosts";

    [Theory]
    [InlineData("hooks.example.com", "{}", $"to the endpoint 'hooks', add example.com to {BaseDomain}. .* add hooks.example.com to {OwnHosts}")]
    [InlineData("'*.example.com'", "{}", $"To route ID.example.com to endpoint ID, add example.com to {BaseDomain}$")]
    [InlineData("a.example.com, a.eu.example.com", "{proxy: {base-domain: example.com}}", $"add eu.example.com to {BaseDomain}")]
    [InlineData("example.com", "{proxy: {base-domain: example.com}}", $"add example.com to {OwnHosts}")]
    [InlineData("a.localhost", "{proxy: {base-domain: example.com}}", $"add localhost to {BaseDomain}")]
    [InlineData("pico", "{own-hosts: [pico.example.com]}", $"x-pico-endpoint. If .* add pico to {OwnHosts}")]
    public async Task Host_ThatTheValuesDoNotPlace_IsRefused_WithWhatToSet(string hosts, string config, string advice)
    {
        foreach (var route in RoutesTo(hosts))
            Assert.Matches($"(?m){advice}", (await Helm.TryAsync($"{route}\nserver: {{config: {config} }}", ClientTokens)).Error);
    }

    [Theory]
    [InlineData("'*.example.com', a.example.org", "config: {proxy: {base-domain: [Example.com., example.org]}}")]
    [InlineData("a.example.com, a.example.org", "config: {proxy.base-domain: 'example.com, example.org'}")]
    [InlineData("pico.example.com", "config: {own-hosts: [pico.example.com]}")]
    [InlineData("orders.localhost", "config: {}")]
    [InlineData("a.example.com", "extraEnv: [{name: PICO_PROXY_BASE_DOMAIN, value: example.com}]")]
    [InlineData("a.example.com", "extraEnv: [{name: PICO_PROXY_BASE_DOMAIN, valueFrom: {configMapKeyRef: {name: site, key: domain}}}]")]
    public async Task Host_UnderABaseDomainOrOfTheServers_IsPublished(string hosts, string server)
    {
        foreach (var route in RoutesTo(hosts))
            (await Helm.TryAsync($"{route}\nserver: {{ {server} }}", ClientTokens)).Succeeded();
    }

    [Theory]
    [InlineData("{}", true)]
    [InlineData("{proxy: {base-domain: example.com}}", false)]
    [InlineData("{own-hosts: [pico.example.com]}", false)]
    public async Task Route_WithoutHostnames_NeedsOneOfTheOptions(string config, bool isRefused)
    {
        var result = await Helm.TryAsync($"{RoutesTo("")[1]}\nserver: {{config: {config} }}", ClientTokens);

        Assert.Equal((isRefused, isRefused), (result.ExitCode != 0, Regex.IsMatch(result.Error, $"hostnames is empty.*{BaseDomain}.*{OwnHosts}")));
    }

    [Theory]
    [InlineData("ingress.md", "Ingress")]
    [InlineData("ingress.md", "HTTPRoute")]
    [InlineData("public-url.md", "Service")]
    public async Task Values_OfTheLastReleasesGuide_PublishTheSame(string guide, string kind)
    {
        using var folder = new TempFolder();
        var page = (await Command.RunAsync(Tool.Git, "-C", Repository.Root, "show", $"{LastRelease.Commit}:docs/{guide}")).Succeeded().Text;
        var files = Regex.Matches(page, "(?sm)^```yaml\n(.*?)^```").Select((block, i) => $"--values={folder.Write($"{i}.yaml", block.Groups[1].Value)}");
        string[] arguments = ["--namespace", Helm.Namespace, "--kube-version", ValueSets.Kubernetes[^1], "--is-upgrade", .. files];

        var (before, after) = (await RenderAsync(await Helm.ExportReleasedAsync(folder)), await RenderAsync(Helm.Chart));

        Assert.Equal($"{before.Get(kind, "pico-proxy").Spec}", $"{after.Get(kind, "pico-proxy").Spec}");
        Assert.Contains("base-domain: example.com", ProxyOptionsOf(before), StringComparison.Ordinal);
        Assert.Equal(ProxyOptionsOf(before), ProxyOptionsOf(after));

        async Task<Rendering> RenderAsync(string chart) =>
            Rendering.Parse((await Helm.RunAsync(["template", Helm.Release, chart, .. arguments])).Succeeded().Text);
    }

    private static string ProxyOptionsOf(Rendering rendering) =>
        Regex.Match($"{rendering.Get("ConfigMap", "pico-server").Json["data"]!["server.yaml"]}", @"(?m)^proxy:\n( .*\n)+").Value;

    private static string[] RoutesTo(string hosts) =>
    [
        $"ingress: {{proxy: {{enabled: true, hosts: [{hosts}]}} }}",
        $"gateway: {{proxy: {{enabled: true, parentRefs: [{{name: public}}], hostnames: [{hosts}]}} }}",
    ];
}
