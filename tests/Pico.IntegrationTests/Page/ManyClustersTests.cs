using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>Three servers with 1,000 workload clusters, of which 300 have lost their agents. The times are printed, not judged.</summary>
[Slow]
[Collection(nameof(Alone))]
public sealed class ManyClustersTests(Browser browser, ITestOutputHelper output)
{
    private const int Height = 800;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task Overview_With300Of1000ClustersOffline_FitsAScreen()
    {
        await using var fleet = new WorkloadFleet();
        var names = Enumerable.Range(1, 1000).Select(number => $"store-{number:d4}").ToList();
        names.ForEach(name => fleet.Apply(name));
        await fleet.StartAsync(servers: 3);
        foreach (var batch in names.Chunk(20))
            await Task.WhenAll(batch.Select(name => fleet.ConnectAsync(name, $"orders-{name}", $"{name}-orders")));
        foreach (var batch in names.Take(300).Chunk(50))
            await Task.WhenAll(batch.Select(fleet.StopAsync));
        fleet.Apply(names[^1], jwks: "not a key set");

        var admin = fleet.Servers[0].Admin;
        await using var page = await browser.OpenAsync(admin, width: 1280, height: Height);
        await ShowsAllAsync();

        var row = (await page.Page.Locator("#clusters tbody tr").First.BoundingBoxAsync())!;
        Assert.InRange(row.Y + row.Height, 0, Height);
        Assert.Matches(@"\APROBLEM.*\ncluster store-1000 +invalid .*\n300 clusters +offline .* and 297 more\.\n\n", await StatusAsync("all"));
        Assert.Equal(1 + 300, (await StatusAsync("clusters", "--state", "offline")).TrimEnd().Split('\n').Length);
        await page.AssertIsAccessibleAsync("many clusters");
        page.AssertIsClean();
        await page.Page.ScreenshotAsync(new() { Path = Path.Combine(AppContext.BaseDirectory, "many-clusters.png") });

        await MeasureAsync("the page", async () =>
        {
            await page.Page.ReloadAsync();
            await ShowsAllAsync();
        });
        await page.Page.CloseAsync();
        await MeasureAsync("pico status", () => StatusAsync("all"));
        await MeasureAsync("pico status clusters", () => StatusAsync("clusters"));
        foreach (var path in (string[])["/status?scope=cluster", "/status/clusters?limit=1000", "/metrics"])
            await MeasureAsync(path, () => Readiness.GetAsync(new(admin, path)));

        Task ShowsAllAsync() => page.ShowsAsync(
            "main:has(#problems-title:text-is('300 clusters are offline, 1 cluster is invalid')) #clusters tbody tr:nth-child(50)", Patience);

        async Task<string> StatusAsync(params string[] words) => (await PicoProgram.RunAsync("status", [.. words, "--server", $"{admin}"])).Succeeded().Text;
    }

    private async Task MeasureAsync(string what, Func<Task> action)
    {
        var times = new List<int>();
        for (var i = 0; i < 5; i++)
        {
            // A server reuses the others' reports for a moment.
            await Task.Delay(TimeSpan.FromMilliseconds(500), TimeProvider.System, TestContext.Current.CancellationToken);
            var start = TimeProvider.System.GetTimestamp();
            await action();
            times.Add((int)TimeProvider.System.GetElapsedTime(start).TotalMilliseconds);
        }

        output.WriteLine($"{what}: {string.Join(", ", times.Order())} ms");
    }
}
