namespace Pico.IntegrationTests.Page;

/// <summary>What the page of a healthy cluster shows without scrolling.</summary>
[Slow]
public sealed class FirstScreenTests(Browser browser)
{
    private const int PhoneHeight = 660;

    private const string TunnelCountsAgree = """
        () => document.querySelector("#totals").textContent.includes(`, ${document.querySelector("#tunnel-count").textContent} tunnels`)
        """;

    [Fact]
    public async Task HealthyCluster_HasNoRedLine_OneCountOfTunnels_AndAListOnAPhone()
    {
        await using var fleet = await Fleet.StartAsync(nodes: 2, records: 5, agents: 5);
        await using var status = await browser.OpenAsync(fleet.Nodes[0].Admin, width: 1280);
        var page = status.Page;
        await status.ShowsAsync("#problems-title:text-is('Everything is healthy')", BackgroundProcess.StartPatience);
        await status.ShowsAsync("#customers tbody tr:first-child[data-state=connected]", BackgroundProcess.StartPatience);

        await Eventually.TrueAsync("the tab counts all tunnels", BackgroundProcess.StartPatience, _ => page.EvaluateAsync<bool>(TunnelCountsAgree));
        Assert.False(await page.IsVisibleAsync("#tab-clusters") || await page.IsVisibleAsync(".total:has-text('Clusters')"));
        var border = await page.Locator("#lists").EvaluateAsync<string>("panel => getComputedStyle(panel).borderTopColor");
        Assert.Equal(border, await page.Locator(".spark.bad polyline").EvaluateAsync<string>("line => getComputedStyle(line).stroke"));

        await page.SetViewportSizeAsync(390, PhoneHeight);
        var row = (await page.Locator("#customers tbody tr").First.BoundingBoxAsync())!;
        Assert.InRange(row.Y + row.Height, 0, PhoneHeight);
        Assert.Equal((await page.Locator("#customer-state").BoundingBoxAsync())!.Y, (await page.Locator("#customer-sort").BoundingBoxAsync())!.Y);
        Assert.True(await page.EvaluateAsync<bool>("() => document.documentElement.scrollWidth <= innerWidth"));
        await status.AssertIsAccessibleAsync("a phone");
        status.AssertIsClean();
    }
}
