using Microsoft.Playwright;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>Takes the manual's pictures of the status page. <c>make pictures</c> keeps them, by naming their folder in PICO_TEST_PICTURES.</summary>
[Slow]
public sealed class PicturesTests(Browser browser)
{
    private const int Customers = 5;
    private const int Width = 1200;
    private const int WidthForPodNames = 1320;
    private const int Height = 660;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>The time in which the small charts fill.</summary>
    private static readonly TimeSpan History = TimeSpan.FromSeconds(60);

    private static readonly string? Kept = Environment.GetEnvironmentVariable("PICO_TEST_PICTURES");

    [Fact]
    public async Task Pictures_OfAClusterUnderLoad_ShowTheCustomerThatIsOffline()
    {
        await using var fleet = await Fleet.StartAsync(nodes: 3, records: Customers, agents: Customers, hasPublicAddresses: true);
        var (admin, lost) = (fleet.Nodes[0].Admin, Fleet.NameOf(Customers - 1));
        using var http = new HttpClient();
        await using var load = SteadyLoad.Start(perSecond: 40, number => AskAsync(http, fleet, number), maxOpen: 8);
        await using var page = await browser.OpenAsync(admin, ColorScheme.Light, Width, Height);

        await fleet.StopAsync(lost);
        await page.ShowsAsync($"#problem-list li:only-child:has-text('{lost}')", Patience);
        await page.ShowsAsync($"#customers tr[data-state=offline]:has-text('{lost}')", Patience);
        if (Kept is not null)
            await Task.Delay(History, TimeProvider.System, TestContext.Current.CancellationToken);

        await TakeAsync(page, "status-light.png");
        await page.Page.SetViewportSizeAsync(390, Height);
        await TakeAsync(page, "status-narrow.png");
        await page.Page.SetViewportSizeAsync(Width, Height);
        await page.Page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Dark });
        await page.Page.ClickAsync($"#problem-list a:text-is('{lost}')");
        await page.ShowsAsync($"#details .figures:has-text('gateway.{lost}.internal')", Patience);
        await TakeAsync(page, "status-dark.png");
        page.AssertIsClean();
    }

    [Fact]
    public async Task Pictures_OfPodsInThreeClusters_ShowWhereEachRuns_AndTheClusterThatIsOffline()
    {
        await using var fleet = new WorkloadFleet { HasPublicAddresses = true };
        Array.ForEach(["berlin", "lisbon", "oslo"], name => fleet.Apply(name));
        await fleet.StartAsync(servers: 3);
        await fleet.ConnectAsync("berlin", "catalog-dbfcb5578-chh24", "catalog");
        await fleet.ConnectAsync("berlin", "catalog-dbfcb5578-x7k2p", "catalog");
        await fleet.ConnectAsync("lisbon", "catalog-6c9f7d4b8-m4wzq", "catalog");
        await fleet.ConnectAsync("lisbon", "stock-7b5d86c9f-t9nqg", "lisbon-stock", "warehouse");
        await fleet.ConnectAsync("oslo", "orders-58d4c7f6b-r2vjd", "oslo-orders");
        using var http = new HttpClient { DefaultRequestHeaders = { { "x-pico-endpoint", "catalog" } } };
        await using var load = SteadyLoad.Start(perSecond: 40, number => http.GetStringAsync(fleet.Servers[number % 3].Proxy), maxOpen: 8);
        await using var page = await browser.OpenAsync(fleet.Servers[0].Admin, ColorScheme.Light, WidthForPodNames, Height);

        await page.Page.ClickAsync("#clusters a:text-is('catalog') >> nth=0");
        await page.ShowsAsync("#details dd:text-is('berlin with 2 agents, lisbon with 1 agent')", Patience);
        await page.ShowsAsync("#details .agents td:has-text('cluster lisbon')", Patience);
        await page.Page.ClickAsync("#details-close");
        await page.Page.ClickAsync("#clusters tr:has-text('oslo') a:text-is('1 agent')");
        await page.ShowsAsync("#agents tbody tr:only-child:has-text('r2vjd')", Patience);
        await page.Page.FillAsync("#search", "lisbon/shop");
        await page.ShowsAsync("#agents tbody tr:only-child:has-text('m4wzq')", Patience);
        await page.Page.FillAsync("#search", "");
        await page.Page.ClickAsync("#tab-agents");
        await page.ShowsAsync("#agents td:has-text('lisbon') .sub:text-is('warehouse')", Patience);
        if (Kept is not null)
            await Task.Delay(History, TimeProvider.System, TestContext.Current.CancellationToken);
        await TakeAsync(page, "status-pods.png");

        await fleet.StopAsync("oslo");
        await page.Page.ClickAsync("#problem-list li:only-child a:text-is('oslo')");
        await page.ShowsAsync("#clusters tr[data-state=offline]:only-child", Patience);
        await page.Page.ClickAsync("#tab-clusters");
        await page.ShowsAsync("#clusters tr[data-state=connected]:nth-child(3)", Patience);
        await TakeAsync(page, "status-clusters.png");
        await page.Page.SetViewportSizeAsync(390, Height);
        Assert.True(await page.Page.EvaluateAsync<bool>("() => document.documentElement.scrollWidth <= innerWidth"));
        await page.Page.ScreenshotAsync(new() { Path = Path.Combine(AppContext.BaseDirectory, "clusters-narrow.png"), FullPage = true });
        await page.AssertIsAccessibleAsync("clusters on a phone");
        page.AssertIsClean();
    }

    private static Task<byte[]> TakeAsync(StatusPage page, string name) =>
        page.Page.ScreenshotAsync(new() { Path = Kept is null ? null : Path.Combine(Kept, name), Animations = ScreenshotAnimations.Disabled });

    /// <summary>Asks the customers that stay connected in turn, through each node in turn.</summary>
    private static async Task AskAsync(HttpClient http, Fleet fleet, int number)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, fleet.Nodes[number % fleet.Nodes.Count].Proxy);
        request.Headers.Add("x-pico-endpoint", $"{Fleet.NameOf(number % (Customers - 1))}-web");
        using var response = await http.SendAsync(request, TestContext.Current.CancellationToken);
    }
}
