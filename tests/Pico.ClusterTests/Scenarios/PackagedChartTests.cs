using Pico.ClusterTests.Fixtures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>The chart and the images of <c>make release</c>. The nodes must have loaded these images.</summary>
[Collection(nameof(Alone))]
[RunsLast(2)]
public sealed class PackagedChartTests(PicoRelease pico)
{
    [Fact]
    public async Task Package_InstalledWithoutValues_ServesAnAnnotatedPod()
    {
        using var folder = ReleaseFolder.Copy("*.tgz");
        await pico.ClusterWithoutItAsync();
        await using var scene = await TestNamespace.CreateAsync(pico);
        try
        {
            var package = folder.File($"pico-{ReleaseFolder.Version}.tgz");
            (await pico.HelmAsync("install", PicoRelease.Name, package, "--namespace", PicoRelease.Namespace, "--create-namespace", "--wait")).Succeeded();
            await pico.UntilLedAsync();

            await scene.DeployAsync(Manifests.Service("web", $"pico.dev/endpoints: {scene.Endpoint("web")}/8080"), "web");

            await scene.UntilAllServeAsync(scene.Endpoint("web"), TimeSpan.FromMinutes(1));
        }
        finally
        {
            await pico.ClusterWithoutItAsync();
        }
    }
}
