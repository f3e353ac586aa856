using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Workload;

/// <summary>A <see cref="ReachScene"/> whose namespaces deny all traffic by default, and whose workload cluster has the values for a single node.</summary>
public sealed class StoreScene : IAsyncDisposable
{
    private readonly Lazy<Task> _tunnel;

    public StoreScene(PicoRelease pico)
    {
        Reach = new(pico, isHardened: true);
        _tunnel = new(OpenTunnelAsync);
    }

    internal ReachScene Reach { get; }

    /// <summary>Starts the laptop's forwarders on the first call, and makes its token that of an administrator.</summary>
    internal Task StartWithTunnelAsync() => _tunnel.Value;

    public async ValueTask DisposeAsync()
    {
        await using var reach = Reach;
        if (_tunnel.IsValueCreated && _tunnel.Value.IsCompletedSuccessfully)
            await Reach.Clusters.Workload.TryAsync("delete", "clusterrolebinding/pico-test-administrator");
    }

    private async Task OpenTunnelAsync()
    {
        await Reach.StartAsync();
        await Reach.FollowAsync("## Use kubectl and Helm");
        await Reach.Clusters.Workload.RunAsync(
            "create", "clusterrolebinding", "pico-test-administrator", "--clusterrole=cluster-admin", $"--serviceaccount={WorkloadScene.Shop}:deployer");
    }
}
