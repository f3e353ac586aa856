using System.Text.Json.Nodes;
using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Workload;

/// <summary>A chart of the user's that holds PicoWorkloadClusters, with the settings for Helm 4 in docs/install.md#adapt-the-chart-to-your-cluster.</summary>
[Collection(nameof(Alone))]
public sealed class FleetChartTests(PicoRelease pico)
{
    private const string Release = "fleet";
    private const string Home = PicoRelease.Namespace;
    private const string Wait = "--wait=legacy";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Upgrade_WithAnOfflineAndASuspendedCluster_Succeeds_AndKeepsTheSuspension()
    {
        var manual = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "install.md"), TestContext.Current.CancellationToken);
        Assert.Contains($"`{Wait}`", manual, StringComparison.Ordinal);
        await pico.EnsureInstalledAsync();
        using var chart = new TempFolder();
        chart.Write("Chart.yaml", $"apiVersion: v2\nname: {Release}\nversion: 1.0.0\n");
        chart.Write("templates/offline.yaml", new ClusterKey().Resource("fleet-offline"));
        var keys = new ClusterKey().Jwks;
        try
        {
            await UpgradeAsync("false");
            await UntilNotReadyAsync("fleet-offline", "NeverConnected");

            await UpgradeAsync("true");
            await UntilNotReadyAsync("fleet-suspended", "Suspended");

            // Only now do both resources report that they are not ready, which would fail the default way of waiting.
            await UpgradeAsync("true");
            Assert.True((bool?)(await pico.Kubectl.FindAsync(Home, "pwc/fleet-suspended"))!["spec"]!["suspended"]);
        }
        finally
        {
            await pico.HelmAsync("uninstall", Release, "--namespace", Home);
        }

        async Task UpgradeAsync(string suspended)
        {
            chart.Write("templates/suspended.yaml", ClusterKey.Resource("fleet-suspended", $"jwks: '{keys}', suspended: {suspended}"));
            (await pico.HelmAsync("upgrade", "--install", Release, chart.Path, "--namespace", Home, Wait, "--timeout", "60s")).Succeeded();
        }
    }

    private Task<JsonNode> UntilNotReadyAsync(string name, string reason) =>
        pico.Kubectl.UntilAsync($"{name} is {reason}", Home, $"pwc/{name}", Patience, (JsonNode cluster) => Conditions.IsFalse(cluster, "Ready", reason));
}
