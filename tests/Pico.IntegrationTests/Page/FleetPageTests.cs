using Microsoft.Playwright;
using Pico.IntegrationTests.Failures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>
/// The page and <c>pico status</c> with many customers. With PICO_TEST_FULL_SIZE set there are 1,000 records and 300 agents at three nodes.
/// The test prints times, and asserts none.
/// </summary>
[Slow]
public sealed class FleetPageTests(Browser browser, ITestOutputHelper output)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task PageAndStatus_AmongManyCustomers_OpenWithTheOneThatWentOffline()
    {
        var (nodes, records, agents) = BalancedRestartTests.IsFullSize ? (3, 1000, 300) : (2, 60, 8);
        await using var fleet = await Fleet.StartAsync(nodes, records, agents);
        var (admin, lost) = (fleet.Nodes[0].Admin, Fleet.NameOf(7));
        await using var page = await browser.OpenAsync(admin);
        await page.ShowsAsync($"#problem-list li:only-child:has-text('{records - agents} customers')", Patience);

        await fleet.StopAsync(lost);

        var first = $"#problem-list li:first-child:has-text('{lost}'):has-text('The agent closed its connection')";
        await TimedAsync("the open page shows it", () => AppearsAsync(page, first));
        await TimedAsync("a reloaded page shows it", async () =>
        {
            await page.Page.ReloadAsync();
            await AppearsAsync(page, first);
            await AppearsAsync(page, $"#customers tbody tr[data-state=offline]:first-child:has-text('{lost}')");
        });
        await TimedAsync("pico status names it", async () =>
            Assert.Matches($@"\ncustomer {lost} +offline", (await PicoProgram.RunAsync("status", "--server", $"{admin}")).Succeeded().Text));
        await page.AssertIsAccessibleAsync("customers");
        await FollowLinksAsync(page, admin, lost);
        await page.Page.SetViewportSizeAsync(390, 800);
        Assert.Equal(390, await page.Page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        Assert.InRange((await page.Page.Locator(first).BoundingBoxAsync())!.Y + await page.Page.EvaluateAsync<int>("Math.round(scrollY)"), 0, 300);
        page.AssertIsClean();
    }

    private static async Task FollowLinksAsync(StatusPage page, Uri admin, string lost)
    {
        await page.Page.ClickAsync($"#problem-list a:text-is('{lost}')");
        await page.ShowsAsync($"#details .figures:has-text('gateway.{lost}.internal')", Patience);
        Assert.Equal($"{admin}#/customers/{lost}", page.Page.Url);
        await page.AssertIsAccessibleAsync("a customer");
        await page.Page.ClickAsync($"#details a:text-is('{lost}-db')");
        await HasUrlAsync(page, $"{admin}#/endpoints/{lost}-db");
        await page.Page.ReloadAsync();
        await page.ShowsAsync("#details .figures:has-text('offline'):has-text('tcp')", Patience);
        await page.Page.Keyboard.PressAsync("Escape");
        await HasUrlAsync(page, $"{admin}#/endpoints");
        await page.Page.ClickAsync("#tab-agents");
        await page.ShowsAsync($"#agents tr:has-text('gateway.{Fleet.NameOf(0)}.internal')", Patience);
        await page.Page.ClickAsync("#tab-customers");
    }

    [Fact]
    public async Task ErrorCode_OfAFailingEndpoint_LeadsToItsExplanation()
    {
        await using var pico = await Deployment.StartAsync("orders/9", ["--proxy.restart-wait", "0"]);
        using var http = new HttpClient { DefaultRequestHeaders = { { "x-pico-endpoint", "orders" } } };
        await using var page = await browser.OpenAsync(pico.Server.Admin, ColorScheme.Dark);
        for (var i = 0; i < 3; i++)
            (await http.GetAsync(pico.Proxy, TestContext.Current.CancellationToken)).Dispose();

        await page.Page.ClickAsync("#problem-list a:text-is('upstream_unreachable')");

        await page.ShowsAsync("#details:has-text('502: The service could not be reached'):has-text('Check that the service listens')", Patience);
        page.AssertIsClean();
    }

    // Playwright's own wait soon looks only twice a second, which is too coarse for these times.
    private static Task AppearsAsync(StatusPage page, string selector) =>
        Eventually.TrueAsync($"the page shows {selector}", Patience, _ => page.Page.Locator(selector).IsVisibleAsync());

    // WaitForURLAsync looks once and then waits for an event, so it misses a change between the two.
    private static Task HasUrlAsync(StatusPage page, string url) =>
        Assertions.Expect(page.Page).ToHaveURLAsync(url, new() { Timeout = (float)Patience.TotalMilliseconds });

    private async Task TimedAsync(string what, Func<Task> action)
    {
        var start = TimeProvider.System.GetTimestamp();
        await action();
        output.WriteLine($"{what} after {TimeProvider.System.GetElapsedTime(start).TotalMilliseconds:0} ms");
    }
}
