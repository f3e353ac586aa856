using System.Net;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Server.Cluster.Discovery;

/// <summary>A rollout and the registry of endpoint IDs.</summary>
public sealed class RegistryRolloutTests
{
    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_ThatMayNotRecord_PausesARollout_ButNotAFirstInstallation(bool discoversPods)
    {
        await using var record = new RegistryScene();
        await using var scene = new RolloutScene();
        record.FailWrites(HttpStatusCode.Forbidden);
        var old = await scene.RunAsync("old1", configure: options => record.Configure(options));
        old.Get<NodeAnnouncer>().Announce(); // it would say only a second later that it is ready
        scene.List("new2");

        var server = await scene.StartAsync("new2", alone: true, options =>
        {
            record.Configure(options);
            options.Cluster.JoinTimeout = TimeSpan.FromMinutes(5);
            if (!discoversPods)
                (options.Cluster.Discovery, options.Cluster.Join) = (null, [scene.GossipAddressOf("old1")]);
        });

        var lifecycle = server.Get<NodeLifecycle>();
        await Eventually.TrueAsync(() => lifecycle.Reason.Contains("list, watch and patch the ConfigMap pico/pico-ids", StringComparison.Ordinal));
        Assert.StartsWith("The rollout is paused", lifecycle.Reason, StringComparison.Ordinal);
        record.FailWrites(null);
        await Eventually.TrueAsync(() => lifecycle.IsReady);
    }
}
