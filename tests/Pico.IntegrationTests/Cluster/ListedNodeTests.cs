using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Cluster;

/// <summary>Servers that ask agents for tokens, and have no gossip key, admit only the servers that they list.</summary>
[Slow(OnlyWaits = true)]
public sealed class ListedNodeTests
{
    [Fact(Timeout = 300_000)]
    public async Task Newcomer_IsRefused_UntilTheClustersNameHasItsAddress()
    {
        await using var network = await SplitNetwork.CreateAsync();
        using var names = new NodeNames([network.Left(1).Host]);
        await using var first = Launch(network.Left(1));
        await first.WaitUntilReadyAsync();
        await using var newcomer = Launch(network.Right(1));

        await first.Process.WaitForLogAsync($"Rejected {network.Right(1).Host} on the gossip port");
        Assert.Single(await first.ReadNodeStatesAsync());
        names.Set([network.Left(1).Host, network.Right(1).Host]);

        await ServerProcess.WaitUntilJoinedAsync([first, newcomer]);

        ServerProcess Launch(Surroundings place) => ServerProcess.Launch(
            ServerAddresses.Of(place.Host, 8000, 8001, 8003),
            place with { Environment = names.Environment },
            ["--cluster.join", NodeNames.All, "--cluster.join-timeout", "1s", "--upstream.auth.secret", new('x', 40)]);
    }
}
