using System.Net;
using Pico.Server.Cluster.Discovery;
using Pico.Server.Cluster.Members;
using Pico.Server.Node;
using Pico.Tests.Fixtures.Kubernetes;

namespace Pico.Tests.Server.Cluster.Discovery;

/// <summary>A rollout and the record of endpoint IDs.</summary>
public sealed class RecordRolloutTests
{
    [Fact(Timeout = 120_000)]
    public async Task Server_ThatMayNotRecord_PausesARollout_ButNotAFirstInstallation()
    {
        await using var record = new RecordScene();
        await using var scene = new RolloutScene();
        record.FailWrites(HttpStatusCode.Forbidden);
        await scene.RunAsync("old1", configure: options => record.Configure(options));
        scene.List("new2");

        var lifecycle = (await scene.StartAsync("new2", alone: true, options => record.Configure(options))).Get<NodeLifecycle>();

        await Eventually.TrueAsync(() => lifecycle.Reason.Contains("permission to list, watch and patch the ConfigMap pico/pico-ids", StringComparison.Ordinal));
        Assert.StartsWith("The rollout is paused", lifecycle.Reason, StringComparison.Ordinal);
        record.FailWrites(null);
        await Eventually.TrueAsync(() => lifecycle.IsReady);
        Assert.Null(record.FindDeadline());
    }

    [Theory]
    [InlineData("pico/0.15.0", true)]
    [InlineData("pico/0.16.0-rc.1", false)]
    [InlineData("pico/1.0.0", false)]
    [InlineData("", false)]
    public void Server_BeginsAMigration_OnlyIfItIsKnownToBeOlderThanTheRecord(string software, bool isOlder) =>
        Assert.Equal(isOlder, DiscoveryUsers.AdmitsWithoutRecord(new NodeFacts("", software, "", Draining: false, "", StartedAt: null)));
}
