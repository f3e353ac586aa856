using Pico.ClusterTests.Fixtures;

namespace Pico.ClusterTests.Load;

/// <summary>One roll of the servers, at a rate that a whole cluster on two cores can bear. <see cref="ServersUnderLoadTests"/> has the real load.</summary>
[Collection(nameof(Alone))]
public sealed class ServerRollTests(PicoRelease pico)
{
    private const int RequestsPerSecond = 10;

    [Fact]
    public async Task Servers_RolledAtALowRate_FailNoRequest()
    {
        await pico.EnsureInstalledAsync();
        await pico.UntilServersAsync(3);
        await using var generator = await LoadGenerator.StartAsync(pico);
        await using var load = await generator.Client.BeginAsync(generator.Endpoint, RequestsPerSecond);

        await pico.Kubectl.RunAsync("rollout", "restart", "deployment/pico-server", "--namespace", PicoRelease.Namespace);
        await pico.UntilServersAsync(3);

        await load.EndWithoutFailureAsync();
        Assert.True((await load.ReportAsync(TestContext.Current.CancellationToken)).Answered.Count > 3, "Old and new servers have answered.");
    }
}
