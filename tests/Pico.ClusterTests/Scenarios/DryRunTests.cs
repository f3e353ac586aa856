using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>What a real API server says of every rendered object that it serves (<c>kubectl apply --dry-run=server</c>). Nothing is changed.</summary>
public sealed class DryRunTests(PicoRelease release)
{
    private const string Namespace = Kubectl.DryRunNamespace;

    /// <summary>What no plain cluster serves: those are checked on the rendered objects alone.</summary>
    private static readonly string[] Foreign = ["HTTPRoute", "PodMonitor", "ServiceMonitor", "PrometheusRule", "AlertmanagerConfig", "Certificate", "Issuer"];

    public static IEnumerable<TheoryDataRow<string>> Sets => ValueSets.Names.Except(ValueSets.Platforms).Append("openshift").Select(n => new TheoryDataRow<string>(n));

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task ApiServer_AcceptsEveryObjectOfTheChart(string values)
    {
        var kubectl = await release.ClusterAsync();
        var version = (string)(await kubectl.Api.CallAsync(HttpMethod.Get, "/version"))["gitVersion"]!;
        var text = (await Helm.RunAsync(
        [
            "template", Helm.Release, Helm.Chart, "--namespace", Namespace, "--kube-version", version, "--set", "hooks=always",
            "--values", ValueSets.File(values),
            .. values == ValueSets.Namespaced ? (string[])["--set", $"controller.watchNamespaces={{{Namespace}}}"] : [],
        ])).Succeeded().Text;
        await AssertAcceptedAsync(kubectl, text);
    }

    /// <summary>With the resource definition there, which is what an installation leaves.</summary>
    [Fact]
    public async Task ApiServer_AcceptsEveryExample()
    {
        await release.EnsureInstalledAsync();
        foreach (var file in Directory.GetFiles(Path.Combine(Repository.Root, "manifests", "examples"), "*.yaml"))
        {
            var text = await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken);
            await AssertAcceptedAsync(release.Kubectl, text.Replace("namespace: shop", $"namespace: {Namespace}", StringComparison.Ordinal));
        }
    }

    private static async Task AssertAcceptedAsync(Kubectl kubectl, string text)
    {
        var served = Rendering.Parse(text).Objects.Where(o => !Foreign.Contains(o.Kind)).Select(o => o.Json.ToJsonString()).ToArray();
        Assert.NotEmpty(served);
        var list = $$"""{"apiVersion": "v1", "kind": "List", "items": [{{string.Join(',', served)}}]}""";
        var answer = await kubectl.TryApplyAsync(Namespace, list, "--dry-run=server");
        Assert.True(answer.ExitCode == 0, answer.Error);
        Assert.Equal(served.Length, answer.Text.Split('\n').Count(l => l.EndsWith("(server dry run)", StringComparison.Ordinal)));
    }
}
