using Microsoft.Playwright;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>Takes the manual's pictures of the status page. <c>make pictures</c> keeps them, by naming their folder in PICO_TEST_PICTURES.</summary>
[Slow]
public sealed class PicturesTests(Browser browser)
{
    private const int Customers = 5;
    private const int Width = 1200;
    private const int Height = 660;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>The time in which the small charts fill.</summary>
    private static readonly TimeSpan History = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Pictures_OfAClusterUnderLoad_ShowTheCustomerThatIsOffline()
    {
        var kept = Environment.GetEnvironmentVariable("PICO_TEST_PICTURES");
        using var scratch = new TempFolder();
        await using var fleet = await Fleet.StartAsync(nodes: 3, records: Customers, agents: Customers, hasPublicAddresses: true);
        var (admin, lost) = (fleet.Nodes[0].Admin, Fleet.NameOf(Customers - 1));
        using var http = new HttpClient();
        await using var load = SteadyLoad.Start(perSecond: 40, number => AskAsync(http, fleet, number), maxOpen: 8);
        await using var page = await browser.OpenAsync(admin, ColorScheme.Light, Width, Height);

        await fleet.StopAsync(lost);
        await page.ShowsAsync($"#problem-list li:only-child:has-text('{lost}')", Patience);
        await page.ShowsAsync($"#customers tr[data-state=offline]:has-text('{lost}')", Patience);
        if (kept is not null)
            await Task.Delay(History, TimeProvider.System, TestContext.Current.CancellationToken);

        await TakeAsync("status-light.png");
        await page.Page.SetViewportSizeAsync(390, Height);
        await TakeAsync("status-narrow.png");
        await page.Page.SetViewportSizeAsync(Width, Height);
        await page.Page.EmulateMediaAsync(new() { ColorScheme = ColorScheme.Dark });
        await page.Page.ClickAsync($"#problem-list a:text-is('{lost}')");
        await page.ShowsAsync($"#details .figures:has-text('gateway.{lost}.internal')", Patience);
        await TakeAsync("status-dark.png");
        page.AssertIsClean();

        async Task TakeAsync(string name) =>
            await page.Page.ScreenshotAsync(new() { Path = Path.Combine(kept ?? scratch.Path, name), Animations = ScreenshotAnimations.Disabled });
    }

    /// <summary>Asks the customers that stay connected in turn, through each node in turn.</summary>
    private static async Task AskAsync(HttpClient http, Fleet fleet, int number)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, fleet.Nodes[number % fleet.Nodes.Count].Proxy);
        request.Headers.Add("x-pico-endpoint", $"{Fleet.NameOf(number % (Customers - 1))}-web");
        using var response = await http.SendAsync(request, TestContext.Current.CancellationToken);
    }
}
