using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>The chart and the images of <c>make release</c>, which <see cref="PicoRelease"/> installs. The nodes must have loaded these images.</summary>
public sealed class PackagedChartTests(PicoRelease pico)
{
    [Fact]
    public async Task Package_InstalledWithoutValues_ServesAnAnnotatedPod()
    {
        var version = ReleaseFolder.Version;
        await using var scene = await pico.CreateNamespaceAsync();

        await scene.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {scene.Endpoint("web")}/8080"), "web");

        await scene.UntilAllServeAsync(scene.Endpoint("web"), TimeSpan.FromMinutes(1));
        var values = await pico.HelmAsync("get", "values", PicoRelease.Name, "--namespace", PicoRelease.Namespace);
        Assert.DoesNotContain("tag:", values.Succeeded().Text, StringComparison.Ordinal);
        var pod = Assert.Single(await scene.Kubectl.ListAsync(scene.Name, "pods"));
        Assert.Contains($"pico-agent:{version}", pod["spec"]!.ToJsonString(), StringComparison.Ordinal);
    }
}
