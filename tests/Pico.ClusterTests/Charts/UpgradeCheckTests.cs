namespace Pico.ClusterTests.Charts;

/// <summary>The chart's guards against mistakes, as far as they show without a cluster.</summary>
public sealed class UpgradeCheckTests
{
    [Fact]
    public async Task Chart_ForKubernetesBefore130_IsRefused() =>
        Assert.Contains("requires kubeVersion: >=1.30.0-0", (await Helm.TryAsync("{}", "--kube-version", "1.29.9")).Error, StringComparison.Ordinal);

    [Fact]
    public async Task Registry_TellsFluxToKeepTheEntriesThatKubectlHasWritten()
    {
        var registry = (await Helm.RenderAsync(ValueSets.Default, ValueSets.Kubernetes[^1])).Get("ConfigMap", "pico-ids");

        Assert.Equal("merge", (string?)registry.Json["metadata"]!["annotations"]!["kustomize.toolkit.fluxcd.io/ssa"]);
    }

    [Theory]
    [InlineData("{}", "1.30.0", true)]
    [InlineData("crd: {install: false}", "1.34.0", false)]
    public async Task PolicyAgainstBlankAccess_ComesWithTheCrds(string values, string kubernetes, bool isRendered)
    {
        var rendering = Rendering.Parse((await Helm.TryAsync(values, "--kube-version", kubernetes)).Succeeded().Text);

        var policy = rendering.Of("ValidatingAdmissionPolicy").SingleOrDefault();
        Assert.Equal(isRendered, policy is not null);
        Assert.Equal(policy?.Name, (string?)rendering.Of("ValidatingAdmissionPolicyBinding").SingleOrDefault()?.Spec["policyName"]);
    }

    [Theory]
    [InlineData("{}", "upstream")]
    [InlineData("auth: {clients: {keysSecret: keys, jwksEntry: jwks.json}, serviceAccounts: {enabled: false}}", "proxy")]
    [InlineData("server: {config: {proxy.allow-unauthenticated-from: [10.0.0.0/8]}}", "proxy upstream")]
    public async Task Server_IsLabeled_ForEachPortThatMayBePublished(string values, string ports)
    {
        const string Prefix = "pico.dev/publishable-";
        var rendering = await Helm.RenderWithAsync(values);

        var labels = rendering.Pods().Single(pod => pod.Owner.Name == "pico-server").Labels.Keys;
        Assert.Equal(ports.Split(' '), labels.Where(label => label.StartsWith(Prefix, StringComparison.Ordinal)).Select(label => label[Prefix.Length..]));
    }
}
