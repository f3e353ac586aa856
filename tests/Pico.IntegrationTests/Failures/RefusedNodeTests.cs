using Pico.IntegrationTests.Fixtures;
using Pico.IntegrationTests.MixedVersions;

namespace Pico.IntegrationTests.Failures;

public sealed class RefusedNodeTests
{
    private readonly string _first = $"127.0.0.1:{Ports.Free()}";

    [Fact(Timeout = 180_000)]
    public async Task Node_ReplacedByAnotherWithItsId_ExitsWithOneAndSaysWhy()
    {
        await using var first = Launch(Surroundings.Here, _first, "1s");
        await first.WaitUntilReadyAsync();
        await using var replaced = await ServerProcess.StartAsync("--node-id", "twin", "--cluster.join", _first);
        await using var later = await ServerProcess.StartAsync("--node-id", "twin", "--cluster.join", _first);

        Assert.Equal(1, await replaced.Process.WaitForExitAsync(TimeSpan.FromMinutes(1)));
        Assert.Contains("Give each server a unique node-id, and check this host's clock", replaced.Process.Log, StringComparison.Ordinal);
    }

    [Fact(Timeout = 900_000)]
    [Slow(OnlyWaits = true)]
    public async Task Node_WithAnotherKeyThanAReleasedNode_IsNotReady()
    {
        await using var first = Launch(await ReleasedPrograms.GetAsync(), _first, "1s", "--cluster.key", BalancedCluster.NewKey());
        await first.WaitUntilReadyAsync();
        // Longer than a key check that times out, after which the node would serve alone.
        await using var wrong = Launch(Surroundings.Here, "127.0.0.1:0", "8s", "--cluster.key", BalancedCluster.NewKey());

        await wrong.Process.WaitUntilAsync("it names the key", () => wrong.Process.Log.Contains("has a different gossip key", StringComparison.Ordinal));
        Assert.False(await Readiness.IsOkAsync(new(wrong.Admin, "/ready"), TestContext.Current.CancellationToken));
    }

    private ServerProcess Launch(Surroundings place, string gossip, string joinTimeout, params string[] options) => ServerProcess.Launch(
        ServerAddresses.Free([]), place, ["--cluster.bind-addr", gossip, "--cluster.join", _first, "--cluster.join-timeout", joinTimeout, .. options]);
}
