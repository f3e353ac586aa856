using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Failures;

/// <summary>Nodes end and start behind HAProxy. With PICO_TEST_FULL_SIZE set there are more rounds and more requests.</summary>
[Collection(nameof(Alone))]
public sealed class BalancedRestartTests(ITestOutputHelper output)
{
    /// <summary>True in the long run, which is started by hand.</summary>
    internal static bool IsFullSize { get; } = Environment.GetEnvironmentVariable("PICO_TEST_FULL_SIZE") is { Length: > 0 };

    /// <summary>Requests per second.</summary>
    internal static int Rate => IsFullSize ? 300 : 30;

    [Fact(Timeout = 1_200_000)]
    public async Task Nodes_RestartedInTurn_FailNoRequest()
    {
        await using var cluster = new BalancedCluster();
        await cluster.StartAsync();
        await using var load = SteadyLoad.Start(Rate, _ => cluster.AskAsync());

        for (var round = 0; round < (IsFullSize ? 20 : 1); round++)
        {
            await cluster.StopAsync(round % 3);
            cluster.Nodes[round % 3] = cluster.Launch(round % 3);
            await cluster.WaitUntilWholeAsync();
        }

        await load.StopAsync();
        output.WriteLine($"{load.Failures.Count} of {load.Count} requests failed.");
        Assert.Empty(load.Failures);
    }

    [Fact(Timeout = 300_000)]
    public async Task Node_KilledAndStartedAtOnce_NeverSaysNoAvailableUpstreams()
    {
        await using var cluster = new BalancedCluster();
        await cluster.StartAsync();
        await using var load = SteadyLoad.Start(Rate, _ => cluster.AskAsync());

        for (var node = 0; node < (IsFullSize ? 3 : 1); node++)
        {
            var enough = load.Count + (4 * Rate);
            await Eventually.TrueAsync("HAProxy uses all nodes", TimeSpan.FromMinutes(1), () => load.Count > enough);
            await cluster.Nodes[node].DisposeAsync();
            cluster.Nodes[node] = cluster.Launch(node);
            await cluster.WaitUntilWholeAsync();
        }

        await load.StopAsync();
        output.WriteLine($"{load.Failures.Count} of {load.Count} requests failed, those in flight at a kill included.");
        Assert.DoesNotContain(load.Failures, failure => failure.Contains("no_available_upstreams", StringComparison.Ordinal));
    }
}
