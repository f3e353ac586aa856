using System.Collections.Concurrent;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Delivery;

/// <summary>
/// Clients send numbered requests of every kind through real servers and agents, while lines, servers, agents and services fail.
/// Each <see cref="Promise"/> must hold for each request. A seed repeats the requests and faults, but not their exact order.
/// </summary>
[Collection(nameof(Longest))]
public sealed class DeliveryTests
{
    private const int ComplaintsShown = 5;

    [Fact]
    public async Task Requests_ServerPausesAndServicesRestart_ArriveOnceAndGetTheirOwnAnswers()
    {
        var result = await SeedResult.RunAsync(TestSeed.Get(), DeliveryPlan.CreateShort);

        Assert.True(result.Complaint.Length == 0, result.Complaint);
    }

    /// <summary>Runs 44 seeds, or 200 with PICO_TEST_FULL_SIZE. With only PICO_TEST_SEED, it runs that seed alone.</summary>
    [Fact]
    [Slow]
    public async Task Requests_AnyFaults_ArriveOnceAndGetTheirOwnAnswers()
    {
        // A seed mostly waits, so several run side by side.
        var (seeds, atOnce) = IsSet("PICO_TEST_FULL_SIZE") ? (200, 10) : IsSet("PICO_TEST_SEED") ? (1, 1) : (44, 4);
        var options = new ParallelOptions { MaxDegreeOfParallelism = atOnce, CancellationToken = TestContext.Current.CancellationToken };
        ConcurrentQueue<SeedResult> results = [];

        await Parallel.ForEachAsync(
            Enumerable.Range(TestSeed.Get(), seeds), options, async (seed, _) => results.Enqueue(await SeedResult.RunAsync(seed, DeliveryPlan.Create)));

        SeedResult[] failures = [.. results.Where(result => result.Complaint.Length > 0)];
        Assert.True(failures.Length == 0, Summarize(failures, seeds));
        Assert.True(seeds == 1 || results.Any(result => result.Abandoned > 0), "No client has left in an outage, so one promise was not tested.");
    }

    private static bool IsSet(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 };

    private static string Summarize(SeedResult[] failures, int seeds)
    {
        var byPromise = failures.SelectMany(failure => failure.Broken, (failure, promise) => (Promise: promise, failure.Seed))
            .GroupBy(broken => broken.Promise, broken => broken.Seed)
            .Select(group => $"{group.Key} is broken with {group.Count()}: {string.Join(' ', group)}");
        var complaints = failures.Take(ComplaintsShown).Select(failure => failure.Complaint);
        return string.Join('\n', [$"{failures.Length} of {seeds} seeds have failed.", .. byPromise, "", .. complaints]);
    }
}
