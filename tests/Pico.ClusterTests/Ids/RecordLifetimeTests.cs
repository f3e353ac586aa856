using System.Security.Cryptography;
using Pico.ClusterTests.Charts;
using Pico.ClusterTests.Fixtures;
using Pico.ClusterTests.Load;

namespace Pico.ClusterTests.Ids;

/// <summary>The record of a second release, which has only Roles, through all that is done to a release.</summary>
public sealed class RecordLifetimeTests(PicoRelease pico)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly string[] OnlyServers = ["controller.enabled=false", "injector.enabled=false"];

    [Theory]
    [InlineData("helm")]
    [InlineData("helm3")]
    public async Task Record_IsEachReleasesOwn_AndOutlastsAnUpgradeAndAReinstall(string program)
    {
        await using var home = await pico.CreateNamespaceAsync();
        await using var other = await pico.CreateNamespaceAsync();
        await using var release = new SmallRelease(home) { Program = program };
        var id = home.Endpoint("orders");
        (await release.UpgradeAsync(OnlyServers, "--wait")).Succeeded();
        Assert.Null(await BareAgent.TryAsync(home, home.Name, id));
        Assert.Null(await BareAgent.TryAsync(other, PicoRelease.Namespace, id));

        (await release.UpgradeAsync([.. OnlyServers, "commonAnnotations.changed=yes"], "--wait")).Succeeded();
        await release.DisposeAsync();
        await home.Kubectl.UntilGoneAsync(home.Name, PicoRelease.ServerPods, Patience);
        (await release.UpgradeAsync(OnlyServers, "--wait")).Succeeded();

        Assert.EndsWith($"belongs to namespace {home.Name}", await BareAgent.TryAsync(other, home.Name, id), StringComparison.Ordinal);
        Assert.Null(await BareAgent.TryAsync(home, home.Name, id));
    }

    [Fact]
    public async Task RenderedChart_AppliedAgain_KeepsTheEntries_AndWithoutThePermissionPausesARollout()
    {
        await using var home = await pico.CreateNamespaceAsync();
        var id = home.Endpoint("orders");
        var key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        await home.Kubectl.RunAsync("create", "secret", "generic", "gossip", $"--from-literal=keys={key}", "--namespace", home.Name);
        var manifest = await RenderAsync(home);
        await home.ApplyAsync(manifest);
        await home.Kubectl.UntilRolledOutAsync(home.Name, "pico-server", Patience);
        Assert.Null(await BareAgent.TryAsync(home, home.Name, id));

        await home.ApplyAsync(manifest);
        (await home.Kubectl.TryApplyAsync(home.Name, manifest, "--server-side")).Succeeded();
        Assert.Equal([home.Name], await new IdRegistry(home.Kubectl, home.Name).OwnersOfAsync(id));

        // As with rbac.create=false and the Role of an earlier release.
        await home.Kubectl.RunAsync(
            "patch", "role/pico-server-access", "--namespace", home.Name, "--type=json", "--patch",
            """[{"op": "test", "path": "/rules/2/resourceNames/0", "value": "pico-ids"}, {"op": "remove", "path": "/rules/2"}]""");
        await home.ApplyAsync(await RenderAsync(home, "rbac.create=false", "server.podAnnotations.changed=yes"));
        await Eventually.TrueAsync("the new server says what it lacks", Patience, async _ =>
        {
            var log = await home.Kubectl.TryAsync("logs", "--selector", "app.kubernetes.io/component=server", "--tail=-1", "--namespace", home.Name);
            return log.Text.Contains($"{ServerStarts.Paused}: this server cannot record endpoint IDs: the server needs permission", StringComparison.Ordinal);
        });
        Assert.Equal([false, true], (await home.Kubectl.ListAsync(home.Name, PicoRelease.ServerPods)).Select(PicoRelease.IsReady).Order());

        await home.ApplyAsync(await RenderAsync(home, "server.podAnnotations.changed=yes"));
        await home.Kubectl.UntilRolledOutAsync(home.Name, "pico-server", Patience);
    }

    private async Task<string> RenderAsync(TestNamespace home, params string[] values)
    {
        string[] small =
        [
            "crd.install=false", "rbac.aggregate=false", "server.replicas=1", "server.drainDelay=0s", "server.resources.requests.cpu=10m",
            $"controller.watchNamespaces={{{home.Name}}}", "cluster.gossipKey.existingSecret=gossip",
        ];
        var all = string.Join(',', [.. Images.ChartValues, .. small, .. OnlyServers, .. values]);
        return (await pico.HelmAsync("template", "pico", Helm.Chart, "--namespace", home.Name, "--no-hooks", "--set", all)).Succeeded().Text;
    }
}
