using Pico.IntegrationTests.Failures;
using Pico.IntegrationTests.Fixtures;

namespace Pico.IntegrationTests.Page;

/// <summary>
/// A vendor looks for customers, on the page and with <c>pico status</c>. With PICO_TEST_FULL_SIZE set there are 1,000 at three nodes, and 50 have trouble.
/// The test prints where it has left pictures of the page.
/// </summary>
[Slow]
public sealed class FindingCustomersTests(Browser browser, ITestOutputHelper output)
{
    private const int OldAgents = 3;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    [Fact]
    public async Task Vendor_AmongManyCustomers_FindsTheBusiestAndThoseWithOldAgents()
    {
        var (nodes, records, troubled) = BalancedRestartTests.IsFullSize ? (3, 1000, 50) : (2, 30, 6);
        var current = records - OldAgents - (troubled / 2);
        await using var fleet = await Fleet.StartAsync(nodes, records, current);
        string[] old = [.. Enumerable.Range(current, OldAgents).Select(Fleet.NameOf).Order(StringComparer.Ordinal)];
        await using var tunnels = new DisposableStack();
        foreach (var customer in old)
            tunnels.Add(await fleet.ConnectOlderAsync(customer));
        await Task.WhenAll(Enumerable.Range(current - (troubled / 2), troubled / 2).Select(i => fleet.StopAsync(Fleet.NameOf(i))).ToList());
        string[] busiest = [.. Enumerable.Range(0, 10).Select(i => Fleet.NameOf(i * 2))];
        using var http = new HttpClient();
        foreach (var (rank, name) in busiest.Index())
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(fleet.Nodes[rank % nodes].Proxy, $"/?size={(10 - rank) * 200_000}"));
            request.Headers.Add("x-pico-endpoint", $"{name}-web");
            (await http.SendAsync(request, TestContext.Current.CancellationToken)).EnsureSuccessStatusCode().Dispose();
        }

        await using var page = await browser.OpenAsync(fleet.Nodes[0].Admin);
        await page.ShowsAsync($"#totals:has-text('{troubled} offline, {OldAgents} with old agents')", Patience);
        await page.ShowsAsync($"#customers tbody tr[data-state=offline]:nth-child({troubled})", Patience);
        await PictureAsync(page, "trouble");

        await page.Page.SelectOptionAsync("#customer-sort", "traffic");
        await ListsAsync(page, fleet, busiest, "--sort", "traffic");
        await PictureAsync(page, "traffic");

        await page.Page.SelectOptionAsync("#customer-sort", "version");
        await ListsAsync(page, fleet, old, "--sort", "version");
        await page.Page.SelectOptionAsync("#customer-cause", "old_agent");
        await page.ShowsAsync($"#customers tbody tr:last-child:nth-child({OldAgents}):has-text('old agent')", Patience);
        await ListsAsync(page, fleet, old, "--cause", "old_agent");
        await PictureAsync(page, "old");

        await page.Page.SelectOptionAsync("#customer-cause", "");
        await page.Page.SelectOptionAsync("#customer-sort", "name");
        await SelectAsync(page, "group=harbor");
        await ListsAsync(page, fleet, [Fleet.NameOf(19)], "--selector", "group=harbor", "--sort", "name");
        page.Expected = "400";
        await SelectAsync(page, "group in (harbor)");
        await page.ShowsAsync("#customers .empty:has-text('KEY=VALUE')", Patience);
        page.AssertIsClean();
    }

    private static async Task SelectAsync(StatusPage page, string selector)
    {
        await page.Page.FillAsync("#customer-selector", selector);
        await page.Page.PressAsync("#customer-selector", "Enter");
    }

    private static async Task ListsAsync(StatusPage page, Fleet fleet, string[] first, params string[] options)
    {
        await Eventually.TrueAsync($"the page begins with {string.Join(", ", first)}", Patience, async _ =>
            (await page.Page.Locator("#customers td.name a.link").AllInnerTextsAsync()).Take(first.Length).SequenceEqual(first));
        var table = (await PicoProgram.RunAsync("status", ["customers", .. options, "--server", $"{fleet.Nodes[^1].Admin}"])).Succeeded().Text;
        Assert.Equal(first, table.Split('\n').Skip(1).Take(first.Length).Select(line => line.Split(' ')[0]));
    }

    private async Task PictureAsync(StatusPage page, string name)
    {
        var path = Path.Combine(AppContext.BaseDirectory, $"customers-{name}.png");
        await page.Page.Locator("#lists").EvaluateAsync("lists => scrollTo(0, lists.offsetTop - 300)");
        await page.Page.ScreenshotAsync(new() { Path = path });
        output.WriteLine(path);
    }
}
