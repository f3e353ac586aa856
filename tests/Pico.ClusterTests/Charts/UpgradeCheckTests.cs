namespace Pico.ClusterTests.Charts;

/// <summary>The chart's guards against mistakes, as far as they show without a cluster.</summary>
public sealed class UpgradeCheckTests
{
    /// <summary><c>--reuse-values</c> keeps the defaults of 0.15.0, which has no <c>allowLessProtection</c>.</summary>
    [Theory]
    [InlineData("{injector: {failurePolicy: Ignore}, allowLessProtection: null}", true)]
    [InlineData("{injector: {failurePolicy: Ignore}, server: {resources: {limits: {memory: 1Gi}}}}", false)]
    public async Task Upgrade_WithFormerDefaults_IsRefused_ButNotIfTheUserHasChosenThem(string values, bool isRefused)
    {
        var result = await Helm.TryAsync(values, "--is-upgrade");

        Assert.Equal((isRefused, isRefused), (result.ExitCode != 0, result.Error.Contains("--reset-then-reuse-values", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("{}", "1.30.0", true)]
    [InlineData("{}", "1.29.0", false)]
    [InlineData("crd: {install: false}", "1.34.0", false)]
    public async Task PolicyAgainstBlankAccess_ComesWithTheCrds_WhereKubernetesHasPolicies(string values, string kubernetes, bool isRendered)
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
