using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Scenarios;

/// <summary>Some network plugins reject a new pod at first. A Service without endpoints does the same on every cluster.</summary>
public sealed class HelmTestRetryTests(PicoRelease pico)
{
    [Fact]
    public async Task HelmTest_WhoseStatusPodIsRejectedAtFirst_Passes()
    {
        await using var scene = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(scene);
        (await release.UpgradeAsync(["controller.enabled=false"], "--wait")).Succeeded();
        await PatchAdminServiceAsync("""{"spec": {"selector": {"absent": "true"}}}""");

        var testing = pico.HelmAsync("test", "pico", "--namespace", scene.Name);
        await scene.Kubectl.UntilAsync(
            "the first attempt has failed", scene.Name, "pod/pico-test-status", TimeSpan.FromMinutes(2),
            pod => (int?)pod["status"]?["containerStatuses"]?[0]?["restartCount"] > 0);
        await PatchAdminServiceAsync("""{"spec": {"selector": {"absent": null}}}""");

        (await testing).Succeeded();

        Task<string> PatchAdminServiceAsync(string patch) =>
            scene.Kubectl.RunAsync("patch", "service", "pico-admin", "--namespace", scene.Name, "--patch", patch);
    }
}
