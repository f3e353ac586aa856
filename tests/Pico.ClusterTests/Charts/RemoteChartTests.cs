namespace Pico.ClusterTests.Charts;

/// <summary>What the chart gives servers and controllers for remote endpoints.</summary>
public sealed class RemoteChartTests
{
    [Theory]
    [InlineData("{}", true)]
    [InlineData("server: {servicePorts: null}", true)] // as after helm upgrade --reuse-values
    [InlineData("controller: {watchNamespaces: [shop, pico]}", true)]
    [InlineData("auth: {serviceAccounts: {enabled: false}}", true)]
    [InlineData("server: {servicePorts: ''}", false)]
    [InlineData("controller: {watchNamespaces: [shop]}", false)]
    [InlineData("auth: {serviceAccounts: {enabled: false}}\ncluster: {kubernetesDiscovery: false}", false)]
    public async Task RemoteEndpoints_AreOnOrOff_InAllPartsTogether(string values, bool isOn)
    {
        var rendering = Rendering.Parse((await Helm.TryAsync(values)).Succeeded().Text);

        Assert.Equal(isOn, Has("Deployment", "pico-server", "20000-29999"));
        Assert.Equal(isOn, Has("Deployment", "pico-server", "pico.dev/service-ports"));
        Assert.Equal(isOn, Has("Deployment", "pico-controller", "--remote.server-labels"));
        Assert.Equal(isOn, Has("Role", "pico-controller-own", "services"));
        Assert.Equal(isOn, Has("Role", "pico-controller-own", "picoendpoints"));
        Assert.Equal(isOn, rendering.Of("Role").Any(role => role.Name == "pico-server-access" && Has("Role", role.Name, "picocustomers")));
        Assert.True(!isOn || rendering.Objects.Any(o => o is { Name: "pico-server-claims", Namespace: "" or Helm.Namespace }));

        bool Has(string kind, string name, string text) => rendering.Get(kind, name).Json.ToJsonString().Contains(text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RevokedTokens_ChangeTheirConfigMap_ButNotTheServersPods()
    {
        const string Keys = "server: {config: {admin.auth.jwks-url: 'https://example.com/keys'}}\n";
        const string Revoked = "auth: {agents: {revoked: [acme, 'sha256:00']}, operators: {revoked: [eve]}}";
        var before = Rendering.Parse((await Helm.TryAsync(Keys)).Succeeded().Text);
        var after = Rendering.Parse((await Helm.TryAsync(Keys + Revoked)).Succeeded().Text);

        Assert.Equal("""{"agents":"acme\nsha256:00","clients":"","operators":"eve"}""", after.Get("ConfigMap", "pico-revoked").Json["data"]!.ToJsonString());
        Assert.Equal(before.Get("Deployment", "pico-server").Json.ToJsonString(), after.Get("Deployment", "pico-server").Json.ToJsonString());
    }

    [Fact]
    public async Task Controller_GetsTheAdminCertificate_ButNotItsKey()
    {
        var pod = (await Helm.RenderAsync(ValueSets.Everything, "1.34.0")).Pods().Single(p => p.Owner.Name == "pico-controller");
        var sources = pod.Spec["volumes"]!.AsArray().Single(v => (string?)v!["name"] == "pico-admin")!["projected"]!["sources"]!;

        Assert.Equal("pico-admin", (string?)sources[0]!["serviceAccountToken"]!["audience"]);
        Assert.Equal(["tls.crt"], sources[1]!["secret"]!["items"]!.AsArray().Select(i => (string?)i!["key"]));
    }

    /// <summary>Each Service of the namespace would add seven variables to every pod.</summary>
    [Fact]
    public async Task Pods_GetNoVariablesOfServices() =>
        Assert.All((await Helm.RenderAsync(ValueSets.Everything, "1.34.0")).Pods(), pod => Assert.False((bool?)pod.Spec["enableServiceLinks"]));
}
